// Which advice the page can carry out itself. It is chosen by its code, never by its wording.
import type { Problem } from '../../api/types';

const BY_ADVICE = {
  DO_ACTIVATE: 'activate',
  DO_ALLOW_LUN: 'allowLun',
  DO_ARM_HA: 'armHa',
  DO_END_MAINTENANCE: 'endMaintenance',
  DO_FENCE_AGAIN: 'fence',
  DO_FORCE_UNFENCE: 'forceUnfence',
  DO_GUARD_VG: 'guardLvm',
  DO_MANAGE: 'manage',
  DO_RESUME_GUEST: 'resume',
  DO_START_VG: 'startLocks',
  DO_TEST_FENCE_DEVICE: 'testFenceDevice',
  DO_UNFENCE_AGAIN: 'unfence',
} as const;

export type RemedyName = (typeof BY_ADVICE)[keyof typeof BY_ADVICE] | 'acknowledgeArray';

export function remedyOf({ code, action_msg }: Problem): RemedyName | undefined {
  const advice = action_msg?.code ?? '';
  if (code === 'ARRAY_FENCE_WEAK') return 'acknowledgeArray';
  // The same advice is given before the node has rebooted, when it can't be followed yet.
  if (advice === 'DO_UNFENCE') return code === 'NODE_STILL_FENCED' ? 'unfence' : undefined;
  return (BY_ADVICE as Partial<Record<string, RemedyName>>)[advice];
}
