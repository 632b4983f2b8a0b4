// The ways into a separation from the pages of the cluster and of a node.
import { useCluster } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Issues } from '../../parts/issues';
import type { State } from '../../parts/state';
import { isFinished } from './model';
import { separationPath, useSeparateObstacle, useSeparations } from './queries';
import { t } from './texts';

export function SeparateButton({ node }: { node: string }) {
  const obstacle = useSeparateObstacle();
  const isAlone = useCluster().nodes.length < 2;
  return (
    <ActionButton variant="secondary" to={separationPath(node)} obstacle={isAlone ? t('onlyNode') : obstacle}>
      {t('separate')}…
    </ActionButton>
  );
}

/** A separation that waits for the user's next step is no problem, and nothing is at work. */
const SIGNS: Partial<Record<string, State>> = { running: 'running', waiting: 'pending' };

/** All unfinished separations, or that of one node. */
export function OpenSeparations({ node: only }: { node?: string }) {
  const open = useSeparations().data?.filter((separation) => !isFinished(separation)) ?? [];
  return (
    <Issues
      issues={open
        .filter(({ node }) => !only || node === only)
        .map(({ node, state, error }) => ({
          key: node,
          state: SIGNS[state] ?? 'warning',
          title: t('unfinished', { node }),
          detail: reasonText(error),
          action: { label: word('show'), to: separationPath(node) },
        }))}
    />
  );
}
