import { useState } from 'react';
import { type ClusterNode, path, request, useCluster, useObstacle } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ActionButton, ActionMenu } from '../../parts/actions';
import { type Issue, Issues } from '../../parts/issues';
import { FormDialog, type FormSpec } from '../../parts/manage';
import { Section } from '../../parts/section';
import { StateText } from '../../parts/state';
import { useFence } from '../cluster/use-fence';
import { haPage } from '../ha/page';
import { useStatusOf } from '../ha/queries';
import { Holdings } from './holdings';
import { t } from './texts';

export const fenceForm = (verb: 'fence' | 'unfence', node: string, isOnline: boolean): FormSpec => ({
  title: `${t(`${verb}Node`, { node })}?`,
  verb: t(`${verb}Node`, { node }),
  intro: t(`${verb}Help`, { node }),
  danger: verb === 'fence',
  typeToConfirm: verb === 'fence' && isOnline ? node : undefined,
  command: [verb, node],
  run: () => request(verb === 'fence' ? 'POST' : 'DELETE', path`/cluster/fence/${node}`),
});

/** For a node that is no longer in the cluster, and so can't report that it has rebooted. */
export const forcedUnfenceForm = (node: string): FormSpec => ({
  ...fenceForm('unfence', node, false),
  intro: t('forcedUnfenceHelp', { node }),
  typeToConfirm: node,
  command: ['unfence', node, '--force'],
  run: () => request('DELETE', path`/cluster/fence/${node}`, { force: true }),
});

/** The dialog keeps its verb while the node's state changes. */
export function FenceButtons({ node: { name: node, online, local } }: { node: ClusterNode }) {
  const state = useFence(node)?.state;
  const obstacle = useObstacle()({ privilege: 'Sys.Modify' }) ?? (local ? t('useOtherNode') : undefined);
  const [verb, setVerb] = useState<'fence' | 'unfence'>();
  if (!state || state === 'separated') return null;
  return (
    <>
      {state !== 'unfenced' && (
        <ActionButton
          variant="secondary"
          obstacle={obstacle ?? (online ? undefined : t('rebootFirst', { node }))}
          onClick={() => setVerb('unfence')}
        >
          {t('unfence')}…
        </ActionButton>
      )}
      {state !== 'fenced' && online && (
        <ActionMenu
          label={word('actionsOf', { name: node })}
          actions={[{ label: `${t('fence')}…`, obstacle, isDanger: true, run: () => setVerb('fence') }]}
        />
      )}
      {state !== 'fenced' && !online && (
        <ActionButton obstacle={obstacle} onClick={() => setVerb('fence')}>
          {t('fence')}…
        </ActionButton>
      )}
      {verb && <FormDialog {...fenceForm(verb, node, online)} onClose={() => setVerb(undefined)} />}
    </>
  );
}

function NextStep({ node, state }: { node: string; state: string }) {
  const { quorate } = useCluster();
  const underHa = useStatusOf('service').data?.filter(
    (row) => row.node === node && row.request_state === 'started',
  );
  const isProvedOff = useStatusOf('lrm').data?.some((row) => row.node === node && row.proof);
  const advice =
    state === 'unfenced'
      ? isProvedOff
        ? 'nextAfterHa'
        : 'nextFence'
      : state === 'fenced'
        ? 'nextTakeOver'
        : 'nextFinish';
  const issues: Issue[] = [
    {
      key: node,
      state: state === 'fenced' ? 'warning' : 'failed',
      title: state === 'fenced' ? t('isFenced', { node }) : word('nodeIsOffline', { node }),
      detail: t(quorate ? advice : 'nextQuorum'),
    },
  ];
  if (quorate && underHa?.length)
    issues.unshift({
      key: '/ha',
      state: 'warning',
      title: t('leftToHa', { names: underHa.map(({ sid }) => sid).join(', ') }),
      detail: reasonText(underHa[0]?.reason),
      action: { label: haPage.label(), to: haPage.address },
    });
  return <Issues issues={issues} />;
}

/** For a node that is offline or fenced: the next step, what it holds, and the proofs. */
export function Recovery({ node: { name: node, online } }: { node: ClusterNode }) {
  const { state = 'unfenced', storages = [] } = useFence(node) ?? {};
  const proofs = state === 'unfenced' ? [] : storages;
  // A node that a separation has detached still runs its guests.
  if (online && (state === 'unfenced' || state === 'separated')) return null;
  return (
    <>
      {!online && <NextStep node={node} state={state} />}
      {state !== 'separated' && <Holdings node={node} proofs={proofs} />}
      {proofs.length > 0 && (
        <Section title={t('fencing')}>
          {proofs.map(({ storage, fenced, proof }) => (
            <StateText key={storage} state={fenced ? 'ok' : 'failed'} why={reasonText(proof)}>
              {t(fenced ? 'refuses' : 'mayWrite', { storage, node })}
            </StateText>
          ))}
        </Section>
      )}
    </>
  );
}
