import { useLocation } from 'wouter';
import { useApi } from '../api';
import type { Answer } from '../api/types';
import { t } from './texts';

/** The first match wins. */
const PAGES: [address: RegExp, page: string][] = [
  [/^\/storage\/.+\/drain$/, 'drain.html'],
  [/^\/san/, 'web.html#san'],
  [/^\/ceph/, 'web.html#ceph'],
  [/^\/guests/, 'guests.html'],
  [/^\/ha/, 'ha.html'],
  [/^\/(account|access\/(realms|factors))/, 'login.html'],
  [/^\/access/, 'access.html'],
  [/^\/notifications/, 'monitoring.html#alarms'],
  [/^\/cluster\/separate/, 'separate.html'],
  [/^\/cluster\/certificates/, 'https.html#certificates'],
  [/^\/cluster\/(members|links)/, 'cluster.html'],
  [/^\/(cluster|nodes\/[^/]+)$/, 'operate.html'],
];

/** The version, and the way to the manual. */
export function About() {
  const [current] = useLocation();
  const { data } = useApi<Answer<'/version'>>('/version', undefined, { staleTime: Infinity });
  const page = PAGES.find(([address]) => address.test(current))?.[1] ?? 'web.html';
  return (
    <div className="colophon">
      <a href={`/manual/${page}`} target="_blank">
        {t('help')}
      </a>
      <a href="/manual/index.html" target="_blank">
        {t('manual')}
      </a>
      {data && <span className="dim">storaged {data.storaged ?? data.version}</span>}
    </div>
  );
}
