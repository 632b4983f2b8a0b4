import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { StateText } from '../../parts/state';
import type { Separation, Trial } from './model';
import { t } from './texts';

/** A failed trial need not have reached the storage: a timeout proves nothing either. */
const verdictOf = ({ ok, owner }: Trial) =>
  t(owner ? (ok ? 'works' : 'noAccess') : ok ? 'refused' : 'notRefused');

function Trials({ trials }: { trials: Trial[] }) {
  if (trials.length === 0) return <StateText state="pending">{t('notTried')}</StateText>;
  return trials.map((trial, index) => (
    <div key={index}>
      <StateText
        state={trial.ok ? 'ok' : 'failed'}
        why={!(trial.ok && trial.owner) && `${reasonText(trial.tried)}: ${reasonText(trial.result)}`}
      >
        {trial.side === 'cluster' && `${trial.node}: `}
        {verdictOf(trial)}
      </StateText>
    </div>
  ));
}

/** Each storage must work on one side, and refuse the other. */
export function Proof({ separation: { node, storage, storages, proof } }: { separation: Separation }) {
  const ids = new Set([storage, ...[...storages, ...proof].map((row) => row.storage)]);
  return (
    <table className="proof" aria-label={t('proof')}>
      <thead>
        <tr>
          <th scope="col">{word('storage')}</th>
          <th scope="col">{t('fromNode', { node })}</th>
          <th scope="col">{t('fromCluster')}</th>
        </tr>
      </thead>
      <tbody>
        {[...ids].map((id) => (
          <tr key={id}>
            <th scope="row">
              {id} <small>{reasonText(storages.find((row) => row.storage === id)?.released)}</small>
            </th>
            {['node', 'cluster'].map((side) => (
              <td key={side}>
                <Trials trials={proof.filter((trial) => trial.storage === id && trial.side === side)} />
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
