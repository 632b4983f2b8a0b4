// What a page declares about itself. Each export of a file views/FOLDER/page.ts is a Page; pages.ts finds them.
// These files are part of the first download, so they must not import their view or its texts.ts directly.
import { type ComponentType, lazy } from 'react';
import type { State } from '../parts/state';

export interface Attention {
  state: State;
  count: number;
}

/** An entry under "Datacenter". */
export interface SidebarEntry {
  /** Lower numbers come first. Leave gaps for later pages. */
  position: number;
  useAttention?: () => Attention | undefined;
}

export interface Page {
  /** `:name` stands for one part of the address, which the view reads with useParams(). `:name?` may be missing. */
  address: string;
  View: ComponentType;
  /** Required for an entry in a menu, and with `privilege`. */
  label?: () => string;
  sidebar?: SidebarEntry;
  isInUserMenu?: boolean;
  /** Without this privilege on `/`, the user sees one sentence in place of the view. */
  privilege?: string;
  /** What "Help for this page" opens. The default is howto/web.html. */
  manual?: string | ((params: Record<string, string | undefined>) => string | undefined);
}

/** A view whose code is loaded when its page is first opened. */
export const lazyView = <Name extends string>(
  load: () => Promise<Record<NoInfer<Name>, ComponentType>>,
  name: Name,
): ComponentType => lazy<ComponentType>(async () => ({ default: (await load())[name] }));
