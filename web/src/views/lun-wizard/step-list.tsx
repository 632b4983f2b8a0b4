import { Button } from '../../pf';
import './lun-wizard.css';
import { STEPS } from './model';
import { t } from './texts';

/** The login to a target comes first, with the index -1. */
export const StepList = ({
  index,
  hasTarget,
  go,
}: {
  index: number;
  hasTarget: boolean;
  go?: (index: number) => void;
}) => (
  <ol className="wizard-steps" aria-label={t('steps')}>
    {hasTarget && <li aria-current={index < 0 ? 'step' : undefined}>{t('target')}</li>}
    {STEPS.map((step, position) => (
      <li key={step} aria-current={position === index ? 'step' : undefined}>
        {position < index ? (
          <Button variant="link" isInline onClick={() => go?.(position)}>
            {t(step)}
          </Button>
        ) : (
          t(step)
        )}
      </li>
    ))}
  </ol>
);
