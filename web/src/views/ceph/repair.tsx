// Evidence before repair: a dry run shows what was found, and each button changes only what it names.
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { finished, request, useChange, useObstacle, type Params } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { ActionButton } from '../../parts/actions';
import { DataTable, type Column } from '../../parts/data-table';
import { Dialog } from '../../parts/dialog';
import { ErrorNote, Loaded } from '../../parts/feedback';
import { tellFound } from './model';
import { ApplicationField, MODIFY } from './pool-dialogs';
import { CEPH } from './sources';
import { t } from './texts';
import type { Check, Evidence, RepairResult } from './types';

const columns = (): Column<Evidence>[] => [
  { title: t('pool'), width: 16, cell: ({ pool }) => <b>{pool}</b> },
  {
    title: t('lookedAt'),
    width: 22,
    cell: (row) => t('objects', { n: row['looked-at'], all: Math.max(row.objects, row['looked-at']) }),
  },
  { title: t('found'), cell: tellFound },
  {
    title: t('conclusion'),
    cell: ({ application, because }) => (
      <>
        {application ?? t('notSure')}
        <small>{reasonText(because)}</small>
      </>
    ),
  },
];

function SayPurpose({
  evidence,
  run,
  onClose,
}: {
  evidence: Evidence;
  run: (params: Params) => Promise<unknown>;
  onClose: () => void;
}) {
  const { pool } = evidence;
  const [application, setApplication] = useState('rbd');
  return (
    <Dialog
      title={t('say', { pool })}
      verb={t('enable', { application, pool })}
      run={() => run({ name: pool, application })}
      onClose={onClose}
    >
      <p>
        {t('found')}: {tellFound(evidence)}
      </p>
      <ApplicationField value={application} onChange={setApplication} />
    </Dialog>
  );
}

export function Repair({ check, storage }: { check: Check; storage?: string }) {
  const obstacle = useObstacle()(MODIFY);
  const [unsure, setUnsure] = useState<Evidence>();
  const run = (params: Params) =>
    finished<RepairResult>(request('POST', `${CEPH}/repair`, { storage, check: check.code, ...params }));
  const repair = useChange(run);
  // A dry run reads objects of the pools, so it is repeated only when the check is about other pools.
  const dryRun = useQuery({
    queryKey: ['ceph-evidence', storage, check.code, check.pools],
    queryFn: async () => (await run({ 'dry-run': true, sync: true })).repairs.flatMap(({ steps }) => steps),
    enabled: !obstacle,
    staleTime: 60_000,
    refetchOnWindowFocus: false,
  });
  const pools = dryRun.data?.filter((step) => typeof step !== 'string') ?? [];
  const lines = dryRun.data?.filter((step) => typeof step === 'string') ?? [];
  const button = (label: string, params: Params = {}) => (
    <ActionButton
      key={label}
      size="sm"
      obstacle={obstacle}
      isLoading={repair.isPending || undefined}
      onClick={() => repair.mutate(params)}
    >
      {label}
    </ActionButton>
  );

  if (obstacle && !dryRun.data)
    return (
      <div className="ways">
        {button(t('repair'))}
        <span className="dim">{obstacle}</span>
      </div>
    );
  return (
    <Loaded query={dryRun}>
      {() => (
        <>
          {lines.map((line) => (
            <p key={line}>{reasonText(line)}</p>
          ))}
          {pools.length > 0 && (
            <DataTable label={t('evidence')} columns={columns()} rows={pools} rowKey={({ pool }) => pool} />
          )}
          <ErrorNote error={repair.error} />
          <div className="ways">
            {lines.length > 0 && button(t('repair'))}
            {pools.map(
              ({ pool, application }) =>
                application && button(t('enable', { application, pool }), { name: pool, application }),
            )}
            {pools
              .filter(({ application }) => !application)
              .map((evidence) => (
                <ActionButton
                  key={evidence.pool}
                  variant="link"
                  obstacle={obstacle}
                  onClick={() => setUnsure(evidence)}
                >
                  {t('say', { pool: evidence.pool })}
                </ActionButton>
              ))}
          </div>
          {pools.length > 0 && <p className="dim">{t('enableHelp')}</p>}
          {unsure && <SayPurpose evidence={unsure} run={run} onClose={() => setUnsure(undefined)} />}
        </>
      )}
    </Loaded>
  );
}
