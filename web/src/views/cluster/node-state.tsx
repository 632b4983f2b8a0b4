import type { ReactNode } from 'react';
import { type ClusterNode, useApi } from '../../api';
import type { Schema } from '../../api/types';
import { word } from '../../i18n/words';
import { type State, StateText } from '../../parts/state';
import { t } from './texts';

type NodeState = Schema<'NodeState'>['state'];

const STATES: Record<NodeState, State> = {
  online: 'ok',
  offline: 'off',
  silent: 'failed',
  fenced: 'warning',
  separating: 'running',
  detached: 'off',
};

/** No event tells that a daemon hangs. */
const POLL_MS = 5000;

export function useNodeState({ name, online }: ClusterNode): NodeState | undefined {
  const { data, error } = useApi<Schema<'NodeState'>[]>(
    '/cluster/node-states',
    {},
    { refetchInterval: POLL_MS },
  );
  if (!online) return 'offline';
  return error ? undefined : data?.find(({ node }) => node === name)?.state;
}

export function NodeStateText({
  state,
  why,
  children,
}: {
  state?: NodeState;
  why?: ReactNode;
  children?: ReactNode;
}) {
  if (!state) return <StateText state="pending">{word('unknown')}</StateText>;
  return (
    <StateText state={STATES[state]} why={why}>
      {state === 'offline' ? word('offline') : t(state)}
      {children}
    </StateText>
  );
}
