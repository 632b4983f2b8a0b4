import { useState } from 'react';
import { list, now } from '../../i18n/format';
import { StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { explain } from './check-texts';
import { blocksGuests, openChecks } from './model';
import { Repair } from './repair';
import { severityState } from './sources';
import { t } from './texts';
import type { Check } from './types';

function CheckCard({ check, storage }: { check: Check; storage?: string }) {
  const { code, since, detail } = check;
  const guests = blocksGuests(check)
    ? (check.affects ?? []).map(({ vmid, name }) => name ?? String(vmid))
    : [];
  return (
    <section className="panel" aria-label={code}>
      <h2>
        <StateText
          state={severityState(check.severity)}
          why={
            <>
              {code}
              {since && (
                <>
                  , <Ago time={since} />
                </>
              )}
            </>
          }
        >
          {check.summary}
        </StateText>
      </h2>
      <p>{explain(check)}</p>
      {guests.length > 0 && <p>{t('guests', { guests: list(guests) })}</p>}
      {check.repairable ? (
        <Repair check={check} storage={storage} />
      ) : (
        <p className="dim">{t('notRepairable')}</p>
      )}
      {detail.length > 0 && (
        <details className="dim">
          <summary>{t('lines', { n: detail.length })}</summary>
          {detail.map((line, index) => (
            <p key={index}>
              <code>{line}</code>
            </p>
          ))}
        </details>
      )}
    </section>
  );
}

/** The checks that Ceph has withdrawn while this page was open. */
function useSolved(checks: Check[]) {
  const [known, setKnown] = useState({ checks, solved: [] as (Check & { time: number })[] });
  if (known.checks !== checks) {
    const earlier = [...known.solved, ...known.checks.map((check) => ({ ...check, time: now() }))];
    setKnown({ checks, solved: earlier.filter(({ code }) => checks.every((check) => check.code !== code)) });
  }
  return known.solved;
}

/** `isStale`: the cluster does not answer now, so nothing can be said about its health. */
export function Checks({
  checks,
  storage,
  isStale,
}: {
  checks: Check[];
  storage?: string;
  isStale: boolean;
}) {
  const solved = useSolved(checks);
  const muted = checks.filter((check) => check.muted).map(({ code }) => code);
  return (
    <div className="stack">
      {openChecks(checks).map((check) => (
        <CheckCard key={check.code} check={check} storage={storage} />
      ))}
      {checks.length === 0 && !isStale && (
        <div className="panel">
          <StateText state="ok">{t('healthyHelp')}</StateText>
        </div>
      )}
      <div className="stack" role="status">
        {solved.map(({ code, summary, time }) => (
          <div key={code} className="panel">
            <StateText
              state="ok"
              why={
                <span aria-live="off">
                  {code}, <Ago time={time} />
                </span>
              }
            >
              {t('solved')}: {summary}
            </StateText>
          </div>
        ))}
      </div>
      {muted.length > 0 && <p className="dim">{t('muted', { codes: list(muted) })}</p>}
    </div>
  );
}
