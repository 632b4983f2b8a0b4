import { Link } from 'wouter';
import { path } from '../../api';
import { size } from '../../i18n/format';
import { arrayName, isFree, lunName } from '../san/model';
import { useSan } from '../san/queries';
import { RescanLink } from '../san/rescan-link';
import { t } from './texts';

const SHOWN = 4;

/** The way from Add → LVM to a new volume group. */
export function EmptyLuns() {
  const luns = useSan().data?.luns.filter(isFree);
  if (!luns) return null;
  return (
    <section className="panel scanned" aria-label={t('newGroup')}>
      <b>{t('newGroup')}</b>
      {luns.slice(0, SHOWN).map((lun) => (
        <div key={lun.wwid} className="ways">
          <Link href={path`/storage/add/lun?wwid=${lun.wwid}`}>{t('useLun', { name: lunName(lun) })}</Link>
          <span className="dim">
            {size(lun.size)}, {arrayName(lun)}
          </span>
        </div>
      ))}
      <RescanLink lead={luns.length === 0 ? t('noEmptyLun') : undefined} />
      <div className="inline">
        <Link href="/storage/add/lun">{t('allLuns')}</Link>
        <Link href="/storage/add/iscsi">{t('viaPortal')}</Link>
      </div>
    </section>
  );
}
