import { useApi } from '../../api';
import type { Holder, Volume } from '../../api/types';
import { word } from '../../i18n/words';
import { Ago } from '../../parts/time';
import type { Site } from './site';
import { t } from './texts';

/** Who has a volume open: leases, processes of the asked node, and clients that the storage knows. */
export function Holders({ site, volume }: { site: Site; volume: Volume }) {
  const { data, error } = useApi<Holder[]>(
    `${site.route}/holders`,
    { volume: volume.volid },
    { staleTime: 0 },
  );
  if (error) return `${word('unknown')}: ${error.message}`;
  if (!data) return '…';
  if (data.length === 0) return t('noHolder');
  return data.map(({ node, what, since }, index) => (
    <div key={index}>
      {node && `${node}: `}
      {what}
      {!!since && (
        <>
          , <Ago time={since} />
        </>
      )}
    </div>
  ));
}
