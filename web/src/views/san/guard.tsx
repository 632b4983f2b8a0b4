// Runs `vg guard` on all nodes, and tells what it has done on each.
import { type ClusterNode, path, request } from '../../api';
import { finished } from '../../api/task';
import type { FormSpec } from '../../parts/manage';
import { StateText } from '../../parts/state';
import { t } from './group-texts';

interface Result {
  node: string;
  /** Why nothing was changed there. */
  obstacle?: string;
}

async function guard(node: string): Promise<Result> {
  try {
    const { state } = await finished<{ state: string }>(request('POST', path`/nodes/${node}/lvm-guard`));
    return { node, obstacle: state === 'by-hand' ? t('guardedByHand') : undefined };
  } catch (error) {
    return { node, obstacle: (error as Error).message };
  }
}

/** `wwid` is the LUN that LVM should no longer see. */
export const guardForm = (wwid: string, nodes: ClusterNode[]): FormSpec => ({
  title: t('guard'),
  intro: t('guardHelp', { wwid }),
  command: ['vg', 'guard'],
  run: () => Promise.all(nodes.map(({ name }) => guard(name))),
  tell: (results: Result[]) =>
    results.map(({ node, obstacle }) => (
      <StateText key={node} state={obstacle ? 'warning' : 'ok'} why={obstacle}>
        {t(obstacle ? 'notGuarded' : 'guarded', { node })}
      </StateText>
    )),
});
