import { useEffect, useRef, useState } from 'react';
import { Link } from 'wouter';
import { request, useChange, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { ApiForm } from '../../parts/form';
import { SameAs } from '../../parts/same-as';
import { Button } from '../../pf';
import { ArrayTest } from '../san/array-test';
import { isFree } from '../san/model';
import { MODIFY } from '../san/queries';
import type { San } from '../san/types';
import { LunStep } from './lun-step';
import {
  commandOf,
  missingIn,
  paramsOf,
  signatureToErase,
  STEPS,
  storageId,
  type Draft,
  type Step,
} from './model';
import { Plan } from './plan';
import { StepList } from './step-list';
import { CheckStep, GroupStep, StorageStep } from './steps';
import { t } from './texts';
import { SETUPS, useCheck, type Check } from './use-check';

interface Props {
  san: San;
  draft: Draft;
  index: number;
  go: (index: number) => void;
  change: (changes: Partial<Draft>) => void;
  onStart: (upid: string) => void;
}

const FORM_ID = 'lun-wizard';

/** Why the cluster does not allow leaving this step. */
function useRefusal(step: Step, { objections, isChecking, data }: Check): string | undefined {
  const obstacle = useObstacle();
  if (step !== 'check')
    return { lun: undefined, group: objections.vgname, storage: objections.storage }[step];
  const verdict = isChecking ? t('checking') : data?.ok ? undefined : t('refused');
  return obstacle(MODIFY) ?? obstacle({ privilege: 'Datastore.Allocate', path: '/storage' }) ?? verdict;
}

/** Never focuses the button: a second Enter must not add the storage before the check was read. */
function useStepFocus(step: Step) {
  const box = useRef<HTMLDivElement>(null);
  useEffect(
    () =>
      (
        box.current?.querySelector<HTMLElement>('input[required]') ?? box.current?.querySelector('h2')
      )?.focus(),
    [step],
  );
  return box;
}

export function Questions({ san, draft, index, go, change, onStart }: Props) {
  const step = STEPS[index] ?? 'check';
  const [awaited, setAwaited] = useState<{ index: number; params: string }>();
  const box = useStepFocus(step);
  const lun = san.luns.find(({ wwid }) => wwid === draft.wwid);
  const check = useCheck(draft);
  const add = useChange(() => request<string>('POST', SETUPS, paramsOf(draft)), onStart);
  const refusal = useRefusal(step, check);
  const obstacle = missingIn(step, draft, lun) ?? refusal;
  const erases = step === 'check' && !!signatureToErase(draft);

  function submit() {
    if (obstacle || add.isPending) return;
    if (step === 'check') add.mutate();
    else if (step === 'lun') go(index + 1);
    else setAwaited({ index, params: JSON.stringify(paramsOf(draft)) });
  }

  // A name is left only after its check, so that a refusal shows where the name was typed.
  const isAwaited = awaited?.index === index && awaited.params === JSON.stringify(paramsOf(draft));
  useEffect(() => {
    if (isAwaited && !check.isChecking && !obstacle) go(index + 1);
  });
  if (awaited && !isAwaited) setAwaited(undefined);

  return (
    <div className="wizard">
      <StepList index={index} hasTarget={!!draft.via} go={go} />
      <div ref={box} className="titled">
        <h2 tabIndex={-1}>{t(`${step}Question`)}</h2>
        <ApiForm
          id={FORM_ID}
          error={step === 'check' ? add.error : null}
          objections={check.objections}
          onSubmit={submit}
        >
          {step === 'lun' && <LunStep san={san} draft={draft} change={change} />}
          {step === 'group' && <GroupStep draft={draft} change={change} />}
          {step === 'storage' && <StorageStep draft={draft} change={change} />}
          {step === 'check' && <CheckStep check={check} />}
        </ApiForm>
        {step === 'check' && lun && (isFree(lun) || !!lun.tested) && (
          <ArrayTest lun={lun} nodes={draft.nodes} isBrief onChange={check.again} />
        )}
      </div>
      <Plan draft={draft} lun={lun} locking={check.data?.locking} answered={index} />
      <div className="wizard-foot">
        <div className="ways">
          <Button variant="secondary" isDisabled={index === 0} onClick={() => go(index - 1)}>
            {t('back')}
          </Button>
          <ActionButton
            type="submit"
            form={FORM_ID}
            variant={erases ? 'danger' : 'primary'}
            obstacle={obstacle}
            isLoading={add.isPending || (isAwaited && check.isChecking) || undefined}
          >
            {t(step !== 'check' ? 'next' : erases ? 'eraseAndAdd' : 'add', { storage: storageId(draft) })}
          </ActionButton>
          <Link href="/storage">{word('cancel')}</Link>
        </div>
        {lun && draft.vgname && <SameAs words={commandOf(draft)} />}
      </div>
    </div>
  );
}
