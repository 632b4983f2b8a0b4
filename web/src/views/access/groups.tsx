import { path, request, useObstacle } from '../../api';
import {
  commentColumn,
  commentField,
  editAction,
  formAction,
  ItemList,
  nameField,
  removeAction,
  spaced,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { useLockout } from './lockout';
import { useGroups } from './queries';
import { t } from './texts';

export function Groups() {
  const obstacle = useObstacle()({ privilege: 'Group.Allocate', path: '/access/groups' });
  const lockout = useLockout();
  const whyStays = (id: string) => lockout(({ groups }) => ({ groups: groups.filter((one) => one !== id) }));
  const fields = [nameField('groupid'), commentField()];
  return (
    <ItemList
      title={t('groups')}
      help={t('groupsHelp')}
      query={useGroups()}
      rowKey={({ groupid }) => groupid}
      columns={[
        { title: t('group'), width: 25, cell: ({ groupid }) => <Named name={groupid} /> },
        { title: t('members'), cell: ({ users }) => spaced(users) },
        commentColumn(),
      ]}
      buttons={[
        formAction(obstacle, {
          title: t('addGroup'),
          fields,
          command: ['group', 'add'],
          run: (params) => request('POST', '/access/groups', params),
        }),
      ]}
      actions={(group) => [
        editAction(obstacle, group.groupid, {
          fields,
          current: group,
          command: ['group', 'set'],
          run: (params) => request('PUT', path`/access/groups/${group.groupid}`, params),
        }),
        removeAction(obstacle ?? whyStays(group.groupid), group.groupid, {
          intro: t('removeGroup'),
          command: ['group', 'remove', group.groupid],
          run: () => request('DELETE', path`/access/groups/${group.groupid}`),
        }),
      ]}
    />
  );
}
