// The two ways to end a separation: take everything back, or isolate the node and release its LUNs.
import { useState } from 'react';
import { path, request, useCluster } from '../../api';
import { ActionButton } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { formAction } from '../../parts/manage';
import type { Separation } from './model';
import { separationPath, useSeparateObstacle } from './queries';
import { commandLabel, t } from './texts';

function whyNotIsolate({ node, can_isolate: isProven, can_abort: isMember }: Separation, local: string) {
  if (!isProven) return t('notProven');
  return isMember && node === local ? t('useOtherNode', { node }) : undefined;
}

export function Endings({ separation }: { separation: Separation }) {
  const { node, state, upid } = separation;
  const { local } = useCluster();
  const [open, setOpen] = useState<{ command: 'abort' | 'isolate'; after: string }>();
  const denied = useSeparateObstacle() ?? (state === 'running' ? t('busy') : undefined);
  const obstacles = {
    abort: denied ?? (separation.can_abort ? undefined : t('tooLate', { node })),
    isolate: denied ?? whyNotIsolate(separation, local),
  };
  const verbs = { abort: commandLabel('abort'), isolate: t('isolateNode', { node }) };
  // Once the journal has the new task, the page shows its progress and its errors.
  const command = open?.after === upid ? open.command : undefined;
  const confirm = command === 'isolate' ? node : undefined;
  return (
    <>
      {(['abort', 'isolate'] as const).map((name) => (
        <ActionButton
          key={name}
          variant={name === 'abort' ? 'secondary' : 'danger'}
          obstacle={obstacles[name]}
          onClick={() => setOpen({ command: name, after: upid })}
        >
          {verbs[name]}…
        </ActionButton>
      ))}
      {command && (
        <Dialog
          title={`${verbs[command]}?`}
          verb={verbs[command]}
          danger
          typeToConfirm={confirm}
          obstacle={obstacles[command]}
          run={() => request('POST', `${separationPath(node)}/${command}`, { confirm })}
          onClose={() => setOpen(undefined)}
          command={['pvesm', 'separate', command, node]}
        >
          <p>{t(`${command}Warning`, { node })}</p>
        </Dialog>
      )}
    </>
  );
}

/** The last step, after the node has left. */
export function Release({ node }: { node: string }) {
  const { label, run, obstacle } = formAction(useSeparateObstacle(), {
    title: commandLabel('release'),
    intro: t('releaseWarning', { node }),
    typeToConfirm: node,
    command: ['separate', 'release', node, '--confirm', node],
    run: () => request('POST', path`/cluster/separate/${node}/release`, { confirm: node }),
  });
  return (
    <ActionButton obstacle={obstacle} onClick={run}>
      {label}
    </ActionButton>
  );
}
