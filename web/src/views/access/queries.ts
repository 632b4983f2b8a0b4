import { useApi, useObstacle, useUser } from '../../api';
import { usePermissions } from '../../api/obstacle';
import type { Answer, Realm, Schema } from '../../api/types';
import type { Field } from '../../parts/manage';
import { t } from './texts';

export type User = Schema<'UserRow'>;

export const useUsers = () => useApi<User[]>('/access/users', { full: true });
export const useGroups = () => useApi<Answer<'/access/groups'>>('/access/groups');
export const useRoles = () => useApi<Answer<'/access/roles'>>('/access/roles');
export const useRealms = () => useApi<Realm[]>('/access/domains');
export const usePools = () => useApi<Answer<'/pools'>>('/pools');

/** For privileges that also work on a single group, realm or storage. The server decides each case. */
export function useObstacleAnywhere(path: string, ...privileges: string[]) {
  const obstacle = useObstacle();
  const hasOne = Object.values(usePermissions() ?? {}).some((own) => privileges.some((one) => one in own));
  return obstacle(hasOne ? {} : { privilege: privileges[0], path });
}

/** Everybody but root confirms changes of passwords and second factors. */
export function useOwnPassword(name: string): Field[] {
  return useUser() === 'root@pam'
    ? []
    : [{ name, label: t('ownPassword'), kind: 'own-password', isRequired: true }];
}
