import { useParams } from 'wouter';
import { navigate, useSearch } from 'wouter/use-browser-location';

export function setQueryParams(changes: Record<string, string | undefined>) {
  const url = new URL(location.href);
  for (const [name, value] of Object.entries(changes)) {
    if (value) url.searchParams.set(name, value);
    else url.searchParams.delete(name);
  }
  navigate(url, { replace: true });
}

/** State that is kept in the address, so that it can be bookmarked and sent. */
export function useQueryParam(name: string): [string, (value?: string) => void] {
  const value = new URLSearchParams(useSearch()).get(name) ?? '';
  return [value, (next) => setQueryParams({ [name]: next })];
}

/** A part of the path. The router leaves reserved characters such as ":" and "@" encoded. */
export const usePathParam = (name: string) =>
  (useParams()[name] ?? '').replace(/%[2-4][\dA-F]/gi, decodeURIComponent);
