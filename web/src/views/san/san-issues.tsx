import { useEffect, useMemo } from 'react';
import { reasonText } from '../../i18n/reasons';
import { announce } from '../../parts/announce';
import { Issues, type Issue } from '../../parts/issues';
import { causeText } from './cause-texts';
import { findCauses } from './causes';
import { lunPage, usePorts } from './queries';
import { tellCause } from './sentences';
import { t } from './texts';
import type { San } from './types';

/** The common causes as sentences: of all LUNs, or those that concern one. */
export function SanIssues({ san, wwid }: { san: San; wwid?: string }) {
  const { data: ports, isFetched } = usePorts();
  const causes = useMemo(() => (isFetched ? findCauses(san, ports ?? []) : []), [san, ports, isFetched]);
  const first = causes[0] && tellCause(causes[0]).title;
  useEffect(() => {
    if (first) announce(first);
  }, [first]);

  const issues = causes
    .filter(({ luns }) => !wwid || luns.some((lun) => lun.wwid === wwid))
    .map((cause): Issue => {
      const { title, advice } = tellCause(cause);
      const [lun] = cause.luns;
      return {
        key: title + advice,
        state: cause.isOutage ? 'failed' : 'warning',
        title,
        detail: advice,
        since: cause.since,
        action:
          lun && !wwid
            ? { label: t(cause.ports.length > 0 ? 'showPaths' : 'openLun'), to: lunPage(lun.wwid) }
            : undefined,
      };
    });
  for (const { node, online, error, no_multipathd } of san.nodes) {
    // A cluster without a SAN needs no multipathd.
    if (!error || (no_multipathd && san.luns.length === 0)) continue;
    issues.push({
      key: node,
      state: online ? 'warning' : 'off',
      title: causeText('noAnswer', { nodes: node }),
      detail: reasonText(error),
    });
  }
  for (const removal of wwid ? [] : (san.removals ?? [])) {
    const action = { label: t('resume'), to: lunPage(removal.wwid) };
    issues.push({ key: removal.wwid, state: 'pending', title: t('removing', { lun: removal.wwid }), action });
  }
  return <Issues issues={issues} />;
}
