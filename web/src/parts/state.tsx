// A state is always shown as an icon with a shape of its own, a colour and a word.
import BanIcon from '@patternfly/react-icons/dist/esm/icons/ban-icon';
import CheckIcon from '@patternfly/react-icons/dist/esm/icons/check-circle-icon';
import FailedIcon from '@patternfly/react-icons/dist/esm/icons/exclamation-circle-icon';
import WarningIcon from '@patternfly/react-icons/dist/esm/icons/exclamation-triangle-icon';
import RunningIcon from '@patternfly/react-icons/dist/esm/icons/in-progress-icon';
import PendingIcon from '@patternfly/react-icons/dist/esm/icons/outlined-circle-icon';
import UnpluggedIcon from '@patternfly/react-icons/dist/esm/icons/unplugged-icon';
import type { ComponentType, ReactNode } from 'react';
import { Link } from 'wouter';
import { asSentence } from './sentence';

export type State = 'ok' | 'warning' | 'failed' | 'gone' | 'off' | 'running' | 'pending';

const ICONS: Record<State, ComponentType> = {
  ok: CheckIcon,
  warning: WarningIcon,
  failed: FailedIcon,
  gone: UnpluggedIcon,
  off: BanIcon,
  running: RunningIcon,
  pending: PendingIcon,
};

export function StateIcon({ state }: { state: State }) {
  const Icon = ICONS[state];
  return (
    <span className={`state-icon is-${state}`} aria-hidden="true">
      <Icon />
    </span>
  );
}

export const StateText = ({
  state,
  why,
  children,
}: {
  state: State;
  why?: ReactNode;
  children: ReactNode;
}) => (
  <span className="state">
    <StateIcon state={state} />
    <span>
      {asSentence(children)}
      {why && <small title={typeof why === 'string' ? why : undefined}>{asSentence(why)}</small>}
    </span>
  </span>
);

/** A name, and below it what it is. */
export const Named = ({ to, name, what }: { to?: string; name: ReactNode; what?: ReactNode }) => (
  <span className="named">
    {to ? <Link href={to}>{name}</Link> : <b>{name}</b>}
    {what && <small>{what}</small>}
  </span>
);

/** One mark for each node or path. The children say the same in words. */
export const Marks = ({ of, children }: { of: State[]; children?: ReactNode }) => (
  <span className="marks">
    <span aria-hidden="true">
      {of.map((state, index) => (
        <i key={index} className={`is-${state}`} />
      ))}
    </span>
    {children}
  </span>
);
