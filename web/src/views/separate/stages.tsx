import { list, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { Sentence } from '../../parts/sentence';
import { StateIcon } from '../../parts/state';
import { type Separation, type Stage, stagesOf } from './model';
import { stageHelp, stageState, stageTitle, t } from './texts';

/** What a stage has found, or else what it will do. */
function describe({ name, state, steps }: Stage, separation: Separation): string[] {
  const { node, storage, guests, bytes } = separation;
  const volumes = separation.volumes.filter(({ action }) => action !== 'stay');
  const values = { node, storage, guests, size: size(bytes), all: volumes.length };
  if (name === 'release') return [t('releaseHelp', { node, storages: list(separation.reserved ?? []) })];
  if (state === 'warning')
    return separation.storages
      .filter(({ by_hand }) => by_hand)
      .map(({ storage, cut_off }) => `${storage}: ${reasonText(cut_off ?? '')}`);
  if (name === 'plan' || state === 'pending') return [stageHelp(name, values)];
  const moved = volumes.filter((v) => v.target && !v.returned && (v.action !== 'copy' || state === 'ok'));
  if (name === 'move') return [t('moved', { ...values, n: moved.length })];
  if (state === 'ok' && name === 'prepare') return [t('exclusive', values)];
  if (state === 'ok' && name === 'verify') return [t('proven')];
  const lines = steps.flatMap((step) =>
    step.state === 'pending' ? [] : (reasonText(step.state === 'done' ? step.found : step.title) ?? []),
  );
  return lines.length > 0 ? lines : [stageHelp(name, values)];
}

export function Stages({ separation }: { separation: Separation }) {
  const stages = stagesOf(separation);
  const current = stages.find(({ state }) => state !== 'ok');
  return (
    <ol className="stages" aria-label={t('steps')}>
      {stages.map((stage, index) => (
        <li key={stage.name} aria-current={stage === current ? 'step' : undefined}>
          <StateIcon state={stage.state} />
          <div>
            <b>
              {index + 1}. {stageTitle(stage.name)}
            </b>{' '}
            <small>{stageState(stage.state)}</small>
            {describe(stage, separation).map((line, position) => (
              <p key={position} className="dim">
                <Sentence text={line} />
              </p>
            ))}
          </div>
        </li>
      ))}
    </ol>
  );
}
