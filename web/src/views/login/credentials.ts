/** Names may contain an @, so only a known realm at the end overrides the chosen one. */
export const userId = (name: string, realm: string, realms: string[]) =>
  realms.some((known) => name.endsWith(`@${known}`)) ? name : `${name}@${realm}`;

export function secondFactor(typed: string): string {
  const code = typed.replace(/\s/g, '');
  return /^\d{6,8}$/.test(code) ? `totp:${code}` : `recovery:${code}`;
}
