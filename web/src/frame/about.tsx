import { useApi } from '../api';
import type { Answer } from '../api/types';
import { useCurrentPage } from './pages';
import { t } from './texts';

/** The version, and the way to the manual. */
export function About() {
  const { manual = 'howto/web.html' } = useCurrentPage();
  const { data } = useApi<Answer<'/version'>>('/version', undefined, { staleTime: Infinity });
  return (
    <div className="colophon">
      <a href={`/manual/${manual}`} target="_blank">
        {t('help')}
      </a>
      <a href="/manual/index.html" target="_blank">
        {t('manual')}
      </a>
      {data && <span className="dim">storaged {data.storaged ?? data.version}</span>}
    </div>
  );
}
