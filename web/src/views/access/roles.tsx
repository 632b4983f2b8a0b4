import { path, request, useObstacle } from '../../api';
import {
  editAction,
  type Field,
  formAction,
  ItemList,
  named,
  nameField,
  removeAction,
  spaced,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { splitList } from '../storages/names';
import { useRoles } from './queries';
import { t } from './texts';

export function Roles() {
  const query = useRoles();
  const obstacle = useObstacle()({ privilege: 'Sys.Modify', path: '/access' });
  const all = query.data?.find(({ roleid }) => roleid === 'Administrator')?.privs;
  const fields: Field[] = [
    nameField('roleid'),
    { name: 'privs', label: t('privileges'), kind: 'many', options: named(splitList(all)) },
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
          cell: ({ privs }) => (privs === all ? t('allPrivileges') : <small>{spaced(privs)}</small>),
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
          command: ['role', 'set'],
          run: (params) => request('PUT', path`/access/roles/${role.roleid}`, params),
        }),
        removeAction(role.special ? t('builtIn') : obstacle, role.roleid, {
          intro: t('removeRole'),
          command: ['role', 'remove', role.roleid],
          run: () => request('DELETE', path`/access/roles/${role.roleid}`),
        }),
      ]}
    />
  );
}
