import { finished } from '../../api';
import type { Schema } from '../../api/types';
import { duration, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ErrorNote, Loading } from '../../parts/feedback';
import { formAction } from '../../parts/manage';
import { Fact } from '../../parts/section';
import { StateText } from '../../parts/state';
import { Button } from '../../pf';
import type { Trial } from '../add/trial';
import { deactivateForm } from '../storage/activation';
import { guestLabel } from '../storages/names';
import type { Plan } from './model';
import { stageTitle, t } from './texts';

type Finding = Schema<'SeparateFinding'>;

/** The button that does what a finding's remedy says. */
function Remedy({
  finding: { code, volid },
  node,
  onDone,
}: {
  finding: Finding;
  node: string;
  onDone: () => void;
}) {
  if (code !== 'VOLUME_HELD' || !volid) return null;
  const form = deactivateForm(volid, node);
  const { label, run } = formAction(undefined, {
    ...form,
    run: (...args) => finished(form.run(...args)).finally(onDone),
  });
  return (
    <div>
      <Button variant="secondary" size="sm" onClick={run}>
        {label}
      </Button>
    </div>
  );
}

function Findings({ plan: { node, blockers, warnings }, onChange }: { plan: Plan; onChange: () => void }) {
  return (
    <>
      {blockers.length === 0 && <StateText state="ok">{t('noBlockers')}</StateText>}
      {[...blockers, ...warnings].map((finding, index) => (
        <StateText
          key={index}
          state={index < blockers.length ? 'failed' : 'warning'}
          why={!finding.volid && reasonText(finding.remedy)}
        >
          {reasonText(finding.text)}
          <Remedy finding={finding} node={node} onDone={onChange} />
        </StateText>
      ))}
    </>
  );
}

function Facts({ plan: { guests, volumes, storages, votes, bytes, seconds } }: { plan: Plan }) {
  const n = volumes.filter(({ action }) => action !== 'stay').length;
  // A plan that is blocked by the cluster's state has not looked at the node, and has no votes.
  const isSurveyed = !!votes;
  return (
    <dl className="facts">
      <Fact term={t('guests')}>
        {guests.map((guest) => guestLabel(guest) || guest.id).join(', ') ||
          word(isSurveyed ? 'none' : 'unknown')}
      </Fact>
      <Fact term={t('toMove')}>
        {isSurveyed ? t('amount', { n, size: size(bytes), time: duration(seconds) }) : word('unknown')}
      </Fact>
      <Fact term={t('toLeave')}>{storages.map(({ storage }) => storage).join(', ')}</Fact>
      <Fact term={t('votesAfter')}>{votes && t('votes', votes)}</Fact>
    </dl>
  );
}

/** The result of the dry run. */
export const PlanPanel = ({ trial: { data, error, isRunning, repeat } }: { trial: Trial<Plan> }) => (
  <section className="panel checks" aria-label={stageTitle('plan')}>
    <h2>{stageTitle('plan')}</h2>
    <ErrorNote error={error} />
    {isRunning && <Loading />}
    {!isRunning && data && (
      <>
        <Findings plan={data} onChange={repeat} />
        <Facts plan={data} />
      </>
    )}
    <p className="dim">{t('planHelp')}</p>
    {(data ?? error) && (
      <Button variant="link" isInline className="more" onClick={repeat}>
        {word('checkAgain')}
      </Button>
    )}
  </section>
);
