import { useMay } from '../../api/obstacle';
import { word } from '../../i18n/words';
import { Loaded } from '../../parts/feedback';
import { type Issue, Issues } from '../../parts/issues';
import { Section } from '../../parts/section';
import { StateText } from '../../parts/state';
import { issueOf } from '../ha/ha';
import { resourceOf, useOutlook, useResources, useStatus } from '../ha/queries';
import { useStorages } from '../storages/use-storages';
import { storageOf } from './disks';
import { failoverVerdict, type Verdict } from './model';
import type { Guest } from './queries';
import { t } from './texts';

/** The disks on storages that only the guest's node can read. */
function useLocalDisks({ disks }: Guest): Issue[] {
  const { storages = [] } = useStorages();
  return disks.flatMap(({ key, volume }): Issue[] => {
    const local = storages.find(({ id, isShared }) => !isShared && volume && id === storageOf(volume));
    return local ? [{ key, state: 'warning', title: t('localDisk', { disk: key, storage: local.id }) }] : [];
  });
}

const VerdictText = ({ state, text, why }: Verdict) => (
  <p>
    <StateText state={state} why={why}>
      {text}
    </StateText>
  </p>
);

function Plan({ guest }: { guest: Guest }) {
  const outlook = useOutlook();
  const resources = useResources();
  const status = useStatus();
  const localDisks = useLocalDisks(guest);
  const resource = resourceOf(guest, resources.data);
  const isDisarmed = !!status.data?.some((row) => row['armed-state'] === 'disarmed');
  const isKnown = !resources.isPending && !status.isPending;
  const error = outlook.error ?? resources.error;
  return (
    <Loaded query={{ data: isKnown ? outlook.data : undefined, error }}>
      {(plan) => (
        <>
          {resource ? (
            <VerdictText {...failoverVerdict(resource, guest.node, plan, isDisarmed)} />
          ) : (
            <VerdictText state="off" text={t('noFailover', { node: guest.node })} why={t('notUnderHa')} />
          )}
          <Issues issues={[...localDisks, ...plan.problems.map(issueOf)]} />
        </>
      )}
    </Loaded>
  );
}

function Answer({ guest }: { guest: Guest }) {
  const mayAudit = useMay('Sys.Audit', '/');
  if (guest.owner === 'pve') return <p className="dim">{t('failoverInPve')}</p>;
  if (guest.owner !== 'libvirt') return <p className="dim">{t('onlyLibvirt')}</p>;
  if (!mayAudit)
    return <p className="dim">{word('needsPrivilege', { privilege: 'Sys.Audit', path: '/' })}</p>;
  return <Plan guest={guest} />;
}

export const Failover = ({ guest }: { guest: Guest }) => (
  <Section title={t('failover')}>
    <Answer guest={guest} />
  </Section>
);
