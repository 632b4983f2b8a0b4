import { Link } from 'wouter';
import { path, useApi } from '../../api';
import { percent } from '../../i18n/format';
import { Fact } from '../../parts/section';
import { Space, SPACE_LIMITS } from '../../parts/space';
import { Marks } from '../../parts/state';
import { upMarks } from './model';
import { CEPH, POLLED, type Source } from './sources';
import { t } from './texts';
import type { Health, Status } from './types';

export function Figures({ source, health }: { source: Source; health: Health }) {
  const { data, isError, dataUpdatedAt } = useApi<Status>(
    `${CEPH}/status`,
    { storage: source.storage },
    POLLED,
  );
  if (!data) return null;
  const { bytes_used = 0, bytes_total = 0, degraded_ratio } = data.pgmap;
  const limits = [health.nearfull_ratio ?? SPACE_LIMITS[0], health.full_ratio ?? SPACE_LIMITS[1]] as const;
  const share = (text: 'inQuorum' | 'up', n: number, all: number) => (
    <Marks of={upMarks(n, all).map((state) => (isError ? 'off' : state))}>{t(text, { n, all })}</Marks>
  );
  return (
    <div className={isError ? 'panel is-away' : 'panel'}>
      <dl className="fact-list">
        <Fact term={t('capacity')}>
          <div className="varies">
            <Space
              used={bytes_used}
              total={bytes_total}
              limits={limits}
              staleSince={isError ? dataUpdatedAt / 1000 : undefined}
            />
          </div>
        </Fact>
        <Fact term={t('monitors')}>
          {share('inQuorum', data.quorum_names.length, data.monmap.mons.length)}
        </Fact>
        <Fact term={t('osds')}>{share('up', data.osdmap.num_up_osds, data.osdmap.num_osds)}</Fact>
        <Fact term={t('copies')}>
          {degraded_ratio
            ? t('missingCopies', { part: degraded_ratio < 0.01 ? '< 1 %' : percent(degraded_ratio) })
            : t('allCopies')}
        </Fact>
        <Fact term={t('storages')}>
          {source.storages.length > 0 && (
            <span className="ways">
              {source.storages.map((id) => (
                <Link key={id} href={path`/storage/${id}`}>
                  {id}
                </Link>
              ))}
            </span>
          )}
        </Fact>
        <Fact term={t('cluster')}>
          <code className="varies">{data.fsid}</code>
        </Fact>
      </dl>
    </div>
  );
}
