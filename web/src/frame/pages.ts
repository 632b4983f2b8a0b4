// All pages, as the files views/FOLDER/page.ts declare them.
import { matchRoute, type Parser, useLocation, useRouter } from 'wouter';
import type { Page } from './page';

const files = import.meta.glob<Record<string, Page>>('../views/*/page.ts', { eager: true });

const countFixedParts = ({ address }: Page) =>
  address.split('/').filter((part) => !part.startsWith(':')).length;

/** If two addresses match, the one with more fixed parts wins: /san/ports is not the LUN "ports". */
export const PAGES = Object.values(files)
  .flatMap((file) => Object.values(file))
  .sort((a, b) => countFixedParts(b) - countFixedParts(a) || (a.address < b.address ? -1 : 1));

/** Where a page's entry in a menu leads. */
export const menuAddress = ({ address }: Page) => address.replace(/\/:.*/, '');

export const SIDEBAR = PAGES.flatMap((page) => (page.sidebar ? { page, ...page.sidebar } : [])).sort(
  (a, b) => a.position - b.position,
);

export const USER_MENU = PAGES.filter((page) => page.isInUserMenu);

/** The page that shows an address, and the part of the manual that explains it. */
function findPage(parser: Parser, address: string): { page?: Page; manual?: string } {
  for (const page of PAGES) {
    const [isMatch, params] = matchRoute(parser, page.address, address);
    if (isMatch)
      return { page, manual: typeof page.manual === 'function' ? page.manual(params) : page.manual };
  }
  return {};
}

export const useCurrentPage = () => findPage(useRouter().parser, useLocation()[0]);
