import { word } from '../i18n/words';
import { useStore } from '../store';
import { useCluster } from './cluster';
import { disconnectedSince } from './live';
import { hasPrivilege, type Permissions } from './permissions';
import { useApi } from './queries';
import { useUser } from './session';

export interface Need {
  privilege?: string;
  path?: string;
  /** The node that does the work. */
  node?: string;
  /** Works without quorum. */
  readOnly?: boolean;
  /** Only root@pam may do it, whatever the privileges. */
  needsRoot?: boolean;
}

export const usePermissions = () =>
  useApi<Permissions>('/access/permissions', {}, { staleTime: 60_000 }).data;

/** True until the permissions are known. */
export function useMay(privilege: string, path: string) {
  const permissions = usePermissions();
  return !permissions || hasPrivilege(permissions, privilege, path);
}

/** Returns a function that tells why an action is not possible now, or undefined if it is. */
export function useObstacle() {
  const permissions = usePermissions();
  const user = useUser();
  const { nodes, quorate } = useCluster();
  const isDisconnected = useStore(disconnectedSince) !== undefined;

  return ({ privilege, path = '/', node, readOnly, needsRoot }: Need): string | undefined => {
    if (needsRoot && user !== 'root@pam') return word('onlyRoot');
    if (privilege && permissions && !hasPrivilege(permissions, privilege, path)) {
      return word('needsPrivilege', { privilege, path });
    }
    if (isDisconnected) return word('noConnection');
    if (nodes.some(({ name, online }) => name === node && !online)) return word('nodeIsOffline', { node });
    return quorate || readOnly ? undefined : word('noQuorum');
  };
}
