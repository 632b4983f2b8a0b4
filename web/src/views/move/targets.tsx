import { useId } from 'react';
import { useCluster } from '../../api';
import type { Schema } from '../../api/types';
import { compareNames, size } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { asSentence } from '../../parts/sentence';
import { Radio } from '../../pf';
import { typeLabel } from '../storages/model';
import { t } from './texts';

export type Target = Schema<'MovePlan'>;

interface Props {
  node: string;
  rows: Target[];
  chosen?: string;
  /** The volume's own storage can take it in another format. */
  mayConvert: boolean;
  onChoose: (storage: string) => void;
}

function refusalOf({ code, reason, remedy, needed }: Target) {
  if (code === 'content' || code === 'space' || code === 'exists') return t(code, { size: size(needed) });
  if (code === 'same-storage') return t('convertHere');
  return code === 'unusable' ? reasonText(reason) : reason && `${reasonText(reason)}; ${reasonText(remedy)}`;
}

/** Storages that can take the volume come first. The others are grey, with the reason. */
export function Targets({ node, rows, chosen, mayConvert, onChoose }: Props) {
  const id = useId();
  const isCluster = useCluster().nodes.length > 1;
  const targets = rows
    .filter(({ code }) => code !== 'same-storage' || mayConvert)
    .sort((a, b) => b.possible - a.possible || compareNames(a.storage, b.storage));
  if (targets.length === 0) return <p>{t('noTarget', { node })}</p>;
  return (
    <div className="choices" role="radiogroup" aria-label={t('target')}>
      {targets.map((target) => (
        <Radio
          key={target.storage}
          id={`${id}-${target.storage}`}
          name={id}
          isChecked={target.storage === chosen}
          isDisabled={!target.possible}
          onChange={() => onChoose(target.storage)}
          description={asSentence(refusalOf(target))}
          label={
            <span className="row">
              <b>{target.storage}</b>{' '}
              <span className="dim">
                {typeLabel(target.type)}
                {!!target.local && isCluster && `, ${t('local')}`}
                {target.code !== 'unusable' && `, ${t('free', { size: size(target.avail) })}`}
              </span>
            </span>
          }
        />
      ))}
    </div>
  );
}
