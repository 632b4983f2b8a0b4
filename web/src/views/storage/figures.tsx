// How full the storage is and will be, how fast it answers, and who fills it.
import { type ReactNode, useMemo } from 'react';
import { useApi } from '../../api';
import type { Forecast, Sample } from '../../api/types';
import { clockTime, inAbout, milliseconds, now, size, sizeOf } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Chart } from '../../parts/chart';
import { Bar } from '../../parts/space';
import { Ago } from '../../parts/time';
import { Card, CardBody, CardTitle, PageSection } from '../../pf';
import { usageOf } from '../storages/model';
import { t as storagesText } from '../storages/texts';
import { biggestGuests, pointsOf, project, timeframeFor } from './history';
import { type Site, useVolumes } from './site';
import { t } from './texts';
import { ThinSpace } from './thin';

/** The history gains a point each minute, without an event. */
const EACH_MINUTE = { refetchInterval: 60_000 };

const Figure = ({ title, children }: { title: ReactNode; children: ReactNode }) => (
  <Card isCompact>
    <CardTitle component="h2">{title}</CardTitle>
    <CardBody>{children}</CardBody>
  </Card>
);

function forecastText({ growth, full }: Forecast): string {
  if (growth === undefined) return t('noForecast');
  if (growth <= 0 || !full) return t('notGrowing');
  return t('growth', { size: size(growth), when: inAbout(Math.max(full - now(), 1)) });
}

function UsageFigure({ site }: { site: Site }) {
  const { data: forecast = {}, error } = useApi<Forecast>(`${site.route}/forecast`, {}, EACH_MINUTE);
  const samples = useApi<Sample[]>(
    `${site.route}/rrddata`,
    { timeframe: timeframeFor(forecast.span) },
    EACH_MINUTE,
  ).data;
  const usage = usageOf(site.status);
  if (!usage)
    return (
      <Figure title={word('space')}>
        <p className="dim">{t('noSamples')}</p>
      </Figure>
    );

  const { used, total, avail, staleSince } = usage;
  const start = samples?.[0]?.time ?? now() - 3600;
  const latest = { time: staleSince ?? now(), value: used };
  const points = [...pointsOf(samples, 'used'), latest];
  return (
    <Figure
      title={
        <>
          {storagesText('used', { space: sizeOf(used, total) })}

          {staleSince && (
            <span className="dim">
              , <Ago time={staleSince} />
            </span>
          )}
        </>
      }
    >
      <Chart
        label={t('usageChart', { from: size(points[0]?.value ?? used), to: size(used) })}
        points={points}
        forecast={project(latest, forecast, total, (now() - start) / 2)}
        start={start}
        now={now()}
        max={total}
        maxLabel={size(total)}
      />
      <p className="dim">
        {avail !== undefined && !staleSince && `${word('free', { size: size(avail) })}. `}
        {error?.message ?? forecastText(forecast)}
      </p>
    </Figure>
  );
}

function LatencyFigure({ site }: { site: Site }) {
  const { data: samples, error } = useApi<Sample[]>(
    `${site.route}/rrddata`,
    { timeframe: 'hour' },
    EACH_MINUTE,
  );
  const points = pointsOf(samples, 'latency');
  const latest = points.at(-1);
  if (!latest)
    return (
      <Figure title={t('latency')}>
        <p className="dim">{error?.message ?? t('noSamples')}</p>
      </Figure>
    );

  const slowest = points.reduce((a, b) => (b.value > a.value ? b : a));
  const max = Math.max(slowest.value * 1.4, 0.001);
  const text = (seconds: number) => milliseconds(seconds * 1000);
  return (
    <Figure
      title={
        site.isWorking ? (
          <span className="varies">{t('answersIn', { time: text(latest.value) })}</span>
        ) : (
          t('latency')
        )
      }
    >
      <Chart
        label={t('latency')}
        points={points}
        start={samples?.[0]?.time ?? 0}
        now={now()}
        max={max}
        maxLabel={text(max)}
      />
      <p className="dim varies">{t('slowest', { time: text(slowest.value), at: clockTime(slowest.time) })}</p>
    </Figure>
  );
}

function GuestsFigure({ site }: { site: Site }) {
  const volumes = useVolumes(site).data;
  const guests = useMemo(() => biggestGuests(volumes ?? [], 4), [volumes]);
  return (
    <Figure title={t('biggestGuests')}>
      {guests.length === 0 && <p className="dim">{word(volumes ? 'none' : 'unknown')}</p>}
      <ul className="top-list">
        {guests.map(([label, bytes]) => (
          <li key={label}>
            <span>{label}</span>
            <Bar part={bytes / (guests[0]?.[1] || 1)} />
            <span>{size(bytes)}</span>
          </li>
        ))}
      </ul>
    </Figure>
  );
}

export const Figures = ({ site }: { site: Site }) => (
  <PageSection className={`three ${site.status.space ? 'has-four' : ''}`}>
    <UsageFigure site={site} />
    {site.status.space && (
      <Figure title={t('thinSpace')}>
        <ThinSpace space={site.status.space} total={site.status.total ?? 0} />
      </Figure>
    )}
    <LatencyFigure site={site} />
    <GuestsFigure site={site} />
  </PageSection>
);
