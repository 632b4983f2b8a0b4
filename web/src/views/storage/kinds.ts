// Each kind of content has a tab. Guests' disks share the one called "volumes".
import type { Volume } from '../../api/types';

const FILE_KINDS = ['backup', 'iso', 'vztmpl', 'snippets', 'import'] as const;
export const KINDS = ['volumes', ...FILE_KINDS] as const;
export type Kind = (typeof KINDS)[number];

export const kindOf = (content: string): Kind => FILE_KINDS.find((kind) => kind === content) ?? 'volumes';

export function kindsOf(contents: string[], volumes: Volume[] = []): Kind[] {
  const present = new Set([...contents, ...volumes.map(({ content }) => content)].map(kindOf));
  return KINDS.filter((kind) => present.has(kind));
}
