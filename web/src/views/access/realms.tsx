import { finished, path, request, useApiEach, useObstacle } from '../../api';
import type { Realm, Schema } from '../../api/types';
import { word } from '../../i18n/words';
import {
  choices,
  commentColumn,
  commentField,
  editAction,
  type Field,
  formAction,
  type FormSpec,
  ItemList,
  m,
  nameField,
  removeAction,
  showResult,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { TaskLog } from '../tasks/task-log';
import { useOwnLogin } from './lockout';
import { useRealms } from './queries';
import { realmText as r, t } from './texts';

type Options = Schema<'RealmOptions'>;

const ADVANCED = [
  'server2',
  'capath',
  'filter',
  'user_classes',
  'group_dn',
  'group_filter',
  'group_classes',
  'group_name_attr',
] as const;

const isDirectory = ({ type }: { type?: string }) => type === 'ldap' || type === 'ad';

/** Unlike the API, a new realm encrypts and verifies unless it is told otherwise. */
const directoryFields = (): Field[] => [
  { name: 'server1', label: m('server'), isHalf: true, isRequired: true },
  {
    name: 'mode',
    label: m('encryption'),
    isHalf: true,
    options: [
      { value: 'ldaps', label: 'LDAPS' },
      { value: 'ldap+starttls', label: 'STARTTLS' },
      { value: 'ldap', label: m('unencrypted') },
    ],
  },
  {
    name: 'verify',
    label: r('verify'),
    kind: 'flag',
    initial: '1',
    when: (values) => isDirectory(values) && values.mode !== 'ldap',
  },
  { name: 'domain', label: r('domain'), isRequired: true, when: ({ type }) => type === 'ad' },
  {
    name: 'base_dn',
    label: r('base_dn'),
    isHalf: true,
    isRequired: true,
    when: ({ type }) => type === 'ldap',
  },
  {
    name: 'user_attr',
    label: r('user_attr'),
    isHalf: true,
    initial: 'uid',
    isRequired: true,
    when: ({ type }) => type === 'ldap',
  },
  { name: 'bind_dn', label: r('bind_dn'), help: r('bindHelp') },
  { name: 'password', label: m('password'), kind: 'password', when: ({ bind_dn }) => !!bind_dn },
  { name: 'port', label: m('port'), kind: 'number', isAdvanced: true },
  ...ADVANCED.map((name) => ({ name, label: r(name), isAdvanced: true })),
  { name: 'check-connection', label: r('check'), kind: 'flag', initial: '1' },
];

const fields = (isNew: boolean): Field[] => [
  { ...nameField('realm'), isHalf: true },
  { name: 'type', label: m('type'), isHalf: true, options: choices(['ldap', 'ad'], r), when: () => isNew },
  ...directoryFields().map((field) => ({ when: isDirectory, ...field })),
  {
    name: 'tfa',
    label: t('factor'),
    options: [
      { value: '', label: r('optional') },
      { value: 'type=oath', label: r('required') },
    ],
    help: r('requiredHelp'),
    isAdvanced: isNew,
  },
  { name: 'default', label: r('default'), kind: 'flag', isAdvanced: isNew },
  { ...commentField(), isAdvanced: isNew },
];

const syncDefault = (options: Options | undefined, key: string) =>
  new URLSearchParams(options?.['sync-defaults-options']?.replaceAll(',', '&')).get(key);

const syncForm = (realm: string, options: Options | undefined): FormSpec => ({
  title: r('syncNamed', { realm }),
  fields: [
    {
      name: 'scope',
      label: r('scope'),
      options: choices(['both', 'users', 'groups'], t),
      initial: syncDefault(options, 'scope') ?? 'both',
    },
    {
      name: 'remove-vanished',
      label: r('vanished'),
      options: [
        { value: 'none', label: r('keep') },
        { value: 'acl;entry', label: r('purge') },
      ],
    },
    {
      name: 'enable-new',
      label: r('enableNew'),
      kind: 'flag',
      initial: syncDefault(options, 'enable-new') ?? '1',
    },
    { name: 'dry-run', label: r('preview'), kind: 'flag', initial: '1' },
  ],
  command: ['realm', 'sync', realm],
  async run(params) {
    const upid = await request<string>('POST', path`/access/domains/${realm}/sync`, params);
    await finished(upid);
    showResult(r(params['dry-run'] === '1' ? 'previewed' : 'synced'), <TaskLog upid={upid} />);
  },
});

export function Realms() {
  const query = useRealms();
  const own = useOwnLogin();
  const obstacleOf = useObstacle();
  const obstacle = obstacleOf({ privilege: 'Realm.Allocate', path: '/access/realm' });
  const realms = obstacle ? [] : (query.data ?? []);
  const answers = useApiEach<Options>(realms.map(({ realm }) => path`/access/domains/${realm}`));

  function actionsOf(row: Realm) {
    const { realm } = row;
    const { data: options, error } = answers[realms.indexOf(row)] ?? {};
    const sync = formAction(
      obstacleOf({ privilege: 'Realm.AllocateUser', path: `/access/realm/${realm}` }),
      syncForm(realm, options),
      r('sync'),
    );
    return [
      editAction(obstacle ?? (options ? undefined : (error?.message ?? word('loading'))), realm, {
        fields: fields(false),
        current: {
          realm,
          mode: options?.secure ? 'ldaps' : 'ldap',
          verify: 0,
          'check-connection': 0,
          ...options,
        },
        deletes: true,
        check: ({ tfa }) =>
          tfa && !row.tfa && realm === own.realm && !own.hasApp ? t('factorFirst') : undefined,
        command: ['realm', 'set'],
        run: (params) => request('PUT', path`/access/domains/${realm}`, params),
      }),
      ...(isDirectory(row) ? [sync] : []),
      removeAction(
        ['pam', 'pve'].includes(realm) ? t('builtIn') : realm === own.realm ? t('ownAccount') : obstacle,
        realm,
        {
          intro: r('remove'),
          command: ['realm', 'remove', realm],
          run: () => request('DELETE', path`/access/domains/${realm}`),
        },
      ),
    ];
  }
  return (
    <ItemList<Realm>
      title={t('realms')}
      help={r('help')}
      query={query}
      rowKey={({ realm }) => realm}
      columns={[
        { title: t('realm'), cell: (row) => <Named name={row.realm} what={!!row.default && r('default')} /> },
        { title: m('type'), cell: ({ type }) => (r.has(type) ? r(type) : type) },
        { title: t('factor'), wideOnly: true, cell: ({ tfa }) => r(tfa ? 'required' : 'optional') },
        commentColumn(),
      ]}
      buttons={[
        formAction(obstacle, {
          title: r('add'),
          fields: fields(true),
          command: ['realm', 'add'],
          run: (params) => request('POST', '/access/domains', params),
        }),
      ]}
      actions={actionsOf}
    />
  );
}
