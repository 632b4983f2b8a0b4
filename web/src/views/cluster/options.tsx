import { request, useApi, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { language } from '../../i18n';
import { word } from '../../i18n/words';
import { Loaded } from '../../parts/feedback';
import {
  ActionButtons,
  choices,
  type Field,
  formAction,
  type FormSpec,
  inKibibytes,
  m,
  type Values,
} from '../../parts/manage';
import { initialValues } from '../../parts/manage/model';
import { Fact } from '../../parts/section';
import { splitList } from '../storages/names';
import { o } from './setup-texts';

interface Stored {
  ha?: Values;
  migration?: Values;
  migration_unsecure?: string;
  bwlimit?: string;
  max_workers?: number;
}

const LIMITS = ['default', 'migration', 'move', 'clone', 'restore'] as const;

const pairs = (values: Record<string, string | undefined>) =>
  Object.entries(values)
    .filter(([, value]) => value)
    .map((pair) => pair.join('='))
    .join();

const save = (params: Values) => request('PUT', '/cluster/options', params);

const migrationForm = ({ ha, migration, migration_unsecure, max_workers }: Stored): FormSpec => ({
  title: o('migrationAndHa'),
  fields: [
    { name: 'type', label: o('memory'), options: choices(['secure', 'insecure'], o), isLocal: true },
    { name: 'network', label: o('network'), help: o('networkHelp'), isLocal: true },
    { name: 'max_workers', label: o('workers'), kind: 'number', initial: '1' },
    {
      name: 'shutdown_policy',
      label: o('shutdown'),
      options: choices(['conditional', 'freeze', 'failover', 'migrate'], o),
      isLocal: true,
    },
  ],
  current: { type: migration_unsecure === '1' ? 'insecure' : 'secure', ...migration, ...ha, max_workers },
  derive: ({ type, network, shutdown_policy }) => ({
    migration: pairs({ type, network }),
    ha: pairs({ shutdown_policy, overcommit: ha?.overcommit }),
  }),
  deletes: true,
  command: ['option', 'set'],
  run: save,
});

const limitsForm = ({ bwlimit }: Stored): FormSpec => ({
  title: o('limits'),
  fields: LIMITS.map((name): Field => ({ name, label: o(name), kind: 'number', isLocal: true })),
  current: Object.fromEntries(
    splitList(bwlimit)
      .map((pair) => pair.trim().split('='))
      .map(([name = '', limit]) => [name, Number(limit) / 1024]),
  ),
  derive: (values) => ({
    bwlimit: pairs(Object.fromEntries(LIMITS.map((name) => [name, inKibibytes(values[name])]))),
  }),
  deletes: true,
  command: ['option', 'set'],
  run: save,
});

const resumeForm = (current: Schema<'ResumePolicy'>): FormSpec => ({
  title: o('resuming'),
  fields: [
    { name: 'auto', label: o('auto'), kind: 'flag' },
    { name: 'order', label: o('order'), help: m('withCommas') },
    { name: 'skip', label: o('skip'), help: m('withCommas') },
    { name: 'delay', label: o('delay'), kind: 'number', isRequired: true },
  ],
  current,
  command: ['guest', 'policy', 'set'],
  run: (params) => request('PUT', '/cluster/guests/policy', params),
});

/** A form's values for reading, and the button that opens it. */
function Settings({ form }: { form: FormSpec }) {
  const { title, fields = [], current } = form;
  const values = initialValues(fields, current);
  function tell({ name, kind, options }: Field) {
    const text = values[name];
    if (kind === 'flag') return word(text === '1' ? 'yes' : 'no');
    if (kind === 'number' && text) return Number(text).toLocaleString(language.get());
    return options?.find(({ value }) => value === text)?.label ?? text;
  }
  return (
    <section className="titled settings-list" aria-label={title}>
      <div className="list-head">
        <h2>{title}</h2>
        <ActionButtons
          of={[formAction(useObstacle()({ privilege: 'Sys.Modify' }), form, word('edit'))]}
          isMinor
        />
      </div>
      <dl className="facts">
        {fields.map((field) => (
          <Fact key={field.name} term={field.label}>
            {tell(field) || <span className="dim">{o('notSet')}</span>}
          </Fact>
        ))}
      </dl>
    </section>
  );
}

export const Options = () => (
  <>
    <Loaded query={useApi<Stored>('/cluster/options')}>
      {(stored) => (
        <>
          <Settings form={migrationForm(stored)} />
          <Settings form={limitsForm(stored)} />
        </>
      )}
    </Loaded>
    <Loaded query={useApi<Schema<'ResumePolicy'>>('/cluster/guests/policy')}>
      {(policy) => <Settings form={resumeForm(policy)} />}
    </Loaded>
  </>
);
