/** Privileges by path, as /access/permissions gives them; 1 if paths below inherit the privilege. */
export type Permissions = Record<string, Record<string, number>>;

/** The nearest listed path decides. This only greys out actions: the server checks each request. */
export function hasPrivilege(permissions: Permissions, privilege: string, path: string): boolean {
  const own = permissions[path];
  if (own) return privilege in own;
  const parts = path.split('/');
  while (parts.pop() !== undefined) {
    const inherited = permissions[parts.join('/') || '/'];
    if (inherited) return inherited[privilege] === 1;
  }
  return false;
}
