import { useIsMutating } from '@tanstack/react-query';
import { useState } from 'react';
import { path, request, useApi, useCluster, useObstacle } from '../../api';
import type { Params } from '../../api/client';
import type { Schema } from '../../api/types';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ErrorNote, Loaded } from '../../parts/feedback';
import { bandwidthField, FormDialog, inKibibytes, m } from '../../parts/manage';
import { StateText } from '../../parts/state';
import { Radio } from '../../pf';
import { resourceOf, useTargets } from '../ha/queries';
import { type Guest, labelOf } from './queries';
import { diskText, t } from './texts';

interface Preconditions {
  local_disks: unknown[];
  allowed_nodes: string[];
  not_allowed_nodes: Record<string, { reason?: string }>;
}

const WITH_DISKS = { 'with-local-disks': '1' };

/**
 * A verdict is about this moment, so none is kept for the next dialog.
 * It is not renewed during the migration, which it would name as an obstacle.
 */
function useVerdict<T>(route: string, params: Params, isWanted = true) {
  const isSent = useIsMutating() > 0;
  return useApi<T>(route, params, { gcTime: 0, enabled: ({ state }) => isWanted && !(isSent && state.data) });
}

const DiskChecks = ({ guest, target }: { guest: string; target: string }) => (
  <Loaded query={useVerdict<Schema<'MigrationCheck'>>('/cluster/migrate/check', { guest, target })}>
    {({ disks }) => (
      <ul className="stack" aria-label={t('disks')}>
        {disks.map(({ key, volume, path, possible, code, reason }) => (
          <li key={key}>
            <StateText state={possible ? 'ok' : 'failed'} why={volume ?? path}>
              {key}:{' '}
              {possible
                ? diskText('possible', { target })
                : code && diskText.has(code)
                  ? diskText(code, { target })
                  : reasonText(reason)}
            </StateText>
          </li>
        ))}
      </ul>
    )}
  </Loaded>
);

export function Migrate({
  guest,
  isUnderHa,
  onClose,
}: {
  guest: Guest;
  isUnderHa: boolean;
  onClose: () => void;
}) {
  const route = path`/nodes/${guest.node}/qemu/${guest.id}/migrate`;
  const plain = useVerdict<Preconditions>(route, {});
  const hasLocal = !!guest.running && !isUnderHa && !!plain.data?.local_disks.length;
  const copying = useVerdict<Preconditions>(route, WITH_DISKS, hasLocal);
  const copies = hasLocal && !!copying.data?.allowed_nodes.length;
  const { data, error } = copies ? copying : plain;
  const mayCheckDisks = !useObstacle()({ privilege: 'Sys.Audit', readOnly: true });
  const others = useCluster().nodes.filter(({ name }) => name !== guest.node);
  const [target, setTarget] = useState('');
  const { data: resources } = useApi<Schema<'HaResource'>[]>(isUnderHa ? '/cluster/ha/resources' : undefined);
  const { data: verdictsOfHa } = useTargets(resourceOf(guest, resources)?.sid, true);
  const refusalOfHa = (name: string) => reasonText(verdictsOfHa?.find(({ node }) => node === name)?.reason);
  const refusalOf = (node: string) =>
    data?.allowed_nodes.includes(node)
      ? refusalOfHa(node)
      : (reasonText(data?.not_allowed_nodes[node]?.reason) ?? (error ? word('unknown') : t('checking')));
  const intro = (
    <>
      <p>
        {t(guest.running ? 'live' : 'definitionOnly', { node: guest.node })} {isUnderHa && t('byHa')}
        {copies && t('copiesDisks')}
      </p>
      <ErrorNote error={error} />
      <div className="choices" role="radiogroup" aria-label={m('target')}>
        {others.map(({ name, online }) => (
          <Radio
            key={name}
            id={`to-${name}`}
            name="target"
            label={name}
            description={online ? (refusalOf(name) ?? t('possible')) : word('offline')}
            isDisabled={!online || !!refusalOfHa(name)}
            isChecked={name === target}
            onChange={() => setTarget(name)}
          />
        ))}
      </div>
      {target && mayCheckDisks && !copies && <DiskChecks guest={guest.id} target={target} />}
    </>
  );
  return (
    <FormDialog
      title={t('migrateNamed', { name: labelOf(guest) })}
      verb={target ? t('migrateTo', { target }) : t('migrate')}
      intro={intro}
      fields={guest.running && !isUnderHa ? [bandwidthField()] : []}
      derive={({ bwlimit }) => ({
        online: String(guest.running),
        bwlimit: inKibibytes(bwlimit),
        ...(copies && WITH_DISKS),
      })}
      check={() => (target ? refusalOf(target) : m('missing', { name: m('target') }))}
      command={['guest', 'migrate', guest.id, target]}
      run={(params) => request('POST', route, { ...params, target })}
      onClose={onClose}
    />
  );
}
