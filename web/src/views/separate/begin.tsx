import { finished, request, useChange } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { ApiForm } from '../../parts/form';
import { SameAs } from '../../parts/same-as';
import { PageSection } from '../../pf';
import { type Trial, useTrial } from '../add/trial';
import type { Plan } from './model';
import { PlanPanel } from './plan';
import { separationPath, useSeparateObstacle } from './queries';
import { useTarget } from './target';
import { commandLabel, t } from './texts';

function whyNotYet({ data, isRunning }: Trial<Plan>) {
  if (isRunning) return t('planning');
  return data?.blockers.length === 0 ? undefined : t('blocked');
}

/** Left: the node's own storage. Right: the plan, made while one types. */
export function Begin({ node }: { node: string }) {
  const denied = useSeparateObstacle();
  const { params, options, isComplete, keepId, fields } = useTarget(node);
  const route = separationPath(node);
  const prepare = useChange(() => finished(request('POST', `${route}/prepare`, params)));
  const trial = useTrial<Plan>(`${route}/plan`, params, !denied && isComplete && !prepare.isPending);
  const obstacle = denied ?? (isComplete ? whyNotYet(trial) : t('incomplete'));

  function submit() {
    if (obstacle || prepare.isPending) return;
    keepId();
    prepare.mutate();
  }

  return (
    <>
      <PageSection className="two even" isFilled>
        <ApiForm id="separate" error={prepare.error} objections={trial.error?.fields} onSubmit={submit}>
          {fields}
        </ApiForm>
        <PlanPanel trial={trial} />
      </PageSection>
      <PageSection className="foot" stickyOnBreakpoint={{ default: 'bottom' }}>
        <div className="ways">
          <ActionButton
            type="submit"
            form="separate"
            isAriaDisabled={!!obstacle}
            aria-describedby="separate-state"
            isLoading={prepare.isPending || undefined}
          >
            {commandLabel('prepare')}
          </ActionButton>
          <ActionButton variant="link" to="/cluster">
            {word('cancel')}
          </ActionButton>
          <span id="separate-state" className="dim" role="status">
            {obstacle ?? t('reversible')}
          </span>
        </div>
        <SameAs words={['pvesm', 'separate', 'prepare', node, ...options]} />
      </PageSection>
    </>
  );
}
