import { request, useApi, useCluster } from '../../api';
import type { Schema } from '../../api/types';
import { word } from '../../i18n/words';
import { choices, type Field, formAction, ItemList, oneOf, removeAction } from '../../parts/manage';
import { Named } from '../../parts/state';
import { useStorages } from '../storages/use-storages';
import { useLockout } from './lockout';
import { useGroups, useObstacleAnywhere, usePools, useRoles, useUsers } from './queries';
import { roleHelp, t } from './texts';
import { tokensOf } from './tokens';

type Grant = Schema<'AclRow'>;

const keyOf = ({ path, ugid, roleid }: Grant) => `${path} ${ugid} ${roleid}`;

const usePaths = () => [
  '/',
  '/storage',
  ...(useStorages().storages ?? []).map(({ id }) => `/storage/${id}`),
  '/vms',
  ...(usePools().data ?? []).map(({ poolid }) => `/pool/${poolid}`),
  ...useCluster().nodes.map(({ name }) => `/nodes/${name}`),
  '/access',
];

/** Nobody and no role is chosen in advance: Enter must not make the first user an administrator. */
function useFields(): Field[] {
  const { data: users = [] } = useUsers();
  const { data: groups = [] } = useGroups();
  const { data: roles = [] } = useRoles();
  const paths = usePaths();
  const holder = (type: Grant['type'], names: string[]): Field => ({
    name: `${type}s`,
    label: t(type),
    options: oneOf(names),
    isRequired: true,
    when: (values) => values.type === type,
  });
  return [
    {
      name: 'path',
      label: t('path'),
      suggestions: paths,
      doubt(path) {
        const id = /^\/storage\/([^/]+)/.exec(path.trim())?.[1];
        return id && !paths.includes(`/storage/${id}`) ? t('noSuchStorage', { id }) : undefined;
      },
      help: t('pathHelp'),
      isKey: true,
      isRequired: true,
    },
    { name: 'type', label: t('grantedTo'), options: choices(['user', 'group', 'token'], t), isLocal: true },
    holder(
      'user',
      users.map(({ userid }) => userid),
    ),
    holder(
      'group',
      groups.map(({ groupid }) => groupid),
    ),
    holder(
      'token',
      users.flatMap(tokensOf).map(({ id }) => id),
    ),
    {
      name: 'roles',
      label: t('role'),
      options: [
        ...oneOf([]),
        ...choices(
          // Nothing here is governed by Proxmox VE's roles for networks and device mappings.
          roles.map(({ roleid }) => roleid).filter((role) => !/^PVE(SDN|Mapping)/.test(role)),
          (role) => (roleHelp.has(role) ? `${role}: ${roleHelp(role)}` : role),
        ),
      ],
      isRequired: true,
    },
    { name: 'propagate', label: t('propagate'), kind: 'flag', initial: '1' },
  ];
}

export function Permissions() {
  const obstacle = useObstacleAnywhere(
    '/',
    'Permissions.Modify',
    'Datastore.Allocate',
    'VM.Allocate',
    'Pool.Allocate',
  );
  const lockout = useLockout();
  const whyStays = (grant: Grant) =>
    lockout(({ grants }) => ({ grants: grants.filter((one) => keyOf(one) !== keyOf(grant)) }));
  const add = formAction(obstacle, {
    title: t('addPermission'),
    fields: useFields(),
    check: ({ path, type, roles, ...holders }) =>
      lockout(({ grants }) => ({
        grants: [...grants, { path, type, roleid: roles, ugid: holders[`${type}s`] } as Grant],
      })),
    command: ['acl', 'add'],
    run: (params) => request('PUT', '/access/acl', params),
  });
  return (
    <ItemList
      title={t('permissions')}
      help={t('permissionsHelp')}
      query={useApi<Grant[]>('/access/acl')}
      rowKey={keyOf}
      columns={[
        { title: t('path'), cell: ({ path }) => <Named name={path} /> },
        {
          title: t('grantedTo'),
          cell: ({ ugid, type }) => (
            <>
              {ugid}
              <small>{t(type)}</small>
            </>
          ),
        },
        {
          title: t('role'),
          width: 30,
          cell: ({ roleid }) => (
            <>
              {roleid}
              <small>{roleHelp.has(roleid) && roleHelp(roleid)}</small>
            </>
          ),
        },
        { title: t('propagate'), wideOnly: true, cell: ({ propagate }) => word(propagate ? 'yes' : 'no') },
      ]}
      buttons={[add]}
      actions={({ path, type, ugid, roleid, propagate }) => [
        removeAction(obstacle ?? whyStays({ path, type, ugid, roleid, propagate }), roleid, {
          intro: t('removePermission', { ugid, roleid, path }),
          command: ['acl', 'remove', path, `--${type}s`, ugid, '--roles', roleid],
          run: () => request('PUT', '/access/acl', { path, [`${type}s`]: ugid, roles: roleid, delete: true }),
        }),
      ]}
    />
  );
}
