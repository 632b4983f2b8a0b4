import { duration, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ErrorNote, Loading } from '../../parts/feedback';
import { Fact } from '../../parts/section';
import { StateText } from '../../parts/state';
import { Button } from '../../pf';
import type { Trial } from '../add/trial';
import { guestLabel } from '../storages/names';
import type { Plan } from './model';
import { stageTitle, t } from './texts';

function Findings({ plan: { blockers, warnings } }: { plan: Plan }) {
  return (
    <>
      {blockers.length === 0 && <StateText state="ok">{t('noBlockers')}</StateText>}
      {[...blockers, ...warnings].map(({ text, remedy }, index) => (
        <StateText
          key={index}
          state={index < blockers.length ? 'failed' : 'warning'}
          why={reasonText(remedy)}
        >
          {reasonText(text)}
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
        <Findings plan={data} />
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
