import { path, request, useApi, useCluster, useObstacle } from '../../api';
import type { Problem, Schema } from '../../api/types';
import { duration, list } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { Head } from '../../parts/head';
import {
  ActionButtons,
  editAction,
  Enabled,
  formAction,
  type FormSpec,
  ItemList,
  m,
  named,
  removeAction,
  showResult,
  spaced,
} from '../../parts/manage';
import { Named, StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { settingsFields, targetFields } from './fields';
import { notificationsPage } from './page';
import { t } from './texts';

type Target = Schema<'NotificationTarget'>;

const testForm = (name: string, nodes: string[]): FormSpec => ({
  title: m('testNamed', { name }),
  verb: t('send'),
  fields: [{ name: 'node', label: t('sendFrom'), options: named(nodes), help: t('sendFromHelp') }],
  async run({ node = '' }) {
    await request('POST', path`/nodes/${node}/monitor/targets/${name}/test`);
    showResult(m('testNamed', { name }), <StateText state="ok">{t('delivered', { name, node })}</StateText>);
  },
});

function Targets() {
  const obstacle = useObstacle()({ privilege: 'Sys.Modify' });
  const online = useCluster()
    .nodes.filter(({ online }) => online)
    .map(({ name }) => name);
  const { data: problems = [] } = useApi<Problem[]>('/cluster/problems');
  function failureOf(name: string) {
    const nodes = problems.flatMap(({ code, object, node }) =>
      code === 'TARGET_FAILED' && object === name ? (node ?? []) : [],
    );
    return nodes.length > 0 ? t('undelivered', { nodes: list(nodes) }) : undefined;
  }
  return (
    <ItemList
      title={t('targets')}
      query={useApi<Target[]>('/cluster/monitor/targets')}
      empty={t('noTargets')}
      rowKey={({ name }) => name}
      columns={[
        { title: word('name'), cell: ({ name, comment }) => <Named name={name} what={comment} /> },
        {
          title: word('state'),
          cell: ({ name, disable, error }) => (
            <Enabled is={!disable} error={reasonText(error) ?? failureOf(name)} />
          ),
        },
        {
          title: t('destination'),
          width: 40,
          cell: (target) => (
            <>
              {target.url ?? target.path ?? spaced(target.mailto)}
              <small>{t.has(target.type) && t(target.type)}</small>
            </>
          ),
        },
        {
          title: t('severity'),
          wideOnly: true,
          cell: ({ severity }) => t(severity === 'error' ? 'error' : 'warning'),
        },
      ]}
      buttons={[
        formAction(obstacle, {
          title: t('add'),
          fields: targetFields(),
          command: ['notify', 'add'],
          run: (params) => request('POST', '/cluster/monitor/targets', params),
        }),
      ]}
      actions={(target) => [
        formAction(obstacle, testForm(target.name, online), m('test')),
        editAction(obstacle, target.name, {
          fields: targetFields(m('secretStays')),
          current: target,
          deletes: true,
          run: (params) => request('PUT', path`/cluster/monitor/targets/${target.name}`, params),
        }),
        removeAction(obstacle, target.name, {
          intro: t('remove'),
          command: ['notify', 'remove', target.name],
          run: () => request('DELETE', path`/cluster/monitor/targets/${target.name}`),
        }),
      ]}
    />
  );
}

export function NotificationsPage() {
  const { data: current } = useApi<Schema<'MonitorSettings'>>('/cluster/monitor');
  const edit = formAction(useObstacle()({ privilege: 'Sys.Modify' }), {
    title: t('settings'),
    fields: settingsFields(),
    current,
    deletes: true,
    command: ['monitor', 'set'],
    run: (params) => request('PUT', '/cluster/monitor', params),
  });
  return (
    <>
      <Head title={notificationsPage.label()} actions={current && <ActionButtons of={[edit]} isMinor />}>
        {current && t('summary', { delay: duration(current.delay), full: current.full })}
      </Head>
      <PageSection>
        <Targets />
      </PageSection>
    </>
  );
}
