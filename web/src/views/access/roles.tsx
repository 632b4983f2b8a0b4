import { path, request, useObstacle } from '../../api';
import { editAction, type Field, formAction, ItemList, nameField, removeAction } from '../../parts/manage';
import { Named } from '../../parts/state';
import { splitList } from '../storages/names';
import { useLockout } from './lockout';
import { privilegeOptions, tellPrivileges } from './privileges';
import { useRoles } from './queries';
import { t } from './texts';

export function Roles() {
  const query = useRoles();
  const obstacle = useObstacle()({ privilege: 'Sys.Modify', path: '/access' });
  const lockout = useLockout();
  const whyNot = (roleid: string, privs?: string) =>
    lockout(({ roles }) => ({ roles: { ...roles, [roleid]: privs } }));
  const all = query.data?.find(({ roleid }) => roleid === 'Administrator')?.privs;
  const fields: Field[] = [
    nameField('roleid'),
    { name: 'privs', label: t('privileges'), kind: 'many', options: privilegeOptions(splitList(all)) },
  ];
  return (
    <ItemList
      title={t('roles')}
      help={t('rolesHelp')}
      query={query}
      rowKey={({ special, roleid }) => `${special} ${roleid}`}
      rowName={({ roleid }) => roleid}
      columns={[
        {
          title: t('role'),
          width: 25,
          cell: ({ roleid, special }) => <Named name={roleid} what={!!special && t('builtIn')} />,
        },
        {
          title: t('privileges'),
          cell: ({ privs }) =>
            privs === all ? (
              t('allPrivileges')
            ) : (
              <span title={privs}>{tellPrivileges(splitList(privs))}</span>
            ),
        },
      ]}
      buttons={[
        formAction(obstacle, {
          title: t('addRole'),
          fields,
          command: ['role', 'add'],
          run: (params) => request('POST', '/access/roles', params),
        }),
      ]}
      actions={(role) => [
        editAction(role.special ? t('builtIn') : obstacle, role.roleid, {
          fields,
          current: role,
          check: ({ privs }) => whyNot(role.roleid, privs),
          command: ['role', 'set'],
          run: (params) => request('PUT', path`/access/roles/${role.roleid}`, params),
        }),
        removeAction(role.special ? t('builtIn') : (obstacle ?? whyNot(role.roleid)), role.roleid, {
          intro: t('removeRole'),
          command: ['role', 'remove', role.roleid],
          run: () => request('DELETE', path`/access/roles/${role.roleid}`),
        }),
      ]}
    />
  );
}
