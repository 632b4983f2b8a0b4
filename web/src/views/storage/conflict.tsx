import type { Revision } from '../../api/types';
import { word } from '../../i18n/words';
import { StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { Button, Card, CardBody, CardTitle } from '../../pf';
import { propertyLabel } from '../add/property-field';
import { changedNames, type Values, valuesOf } from '../add/values';
import { contentLabel } from '../storages/model';
import { splitList } from '../storages/names';
import { t } from './texts';

interface Props {
  id: string;
  base: Revision;
  theirs: Revision;
  mine: Values;
  onUseMine: () => void;
  onUseTheirs: () => void;
}

function tell(name: string, value = '') {
  const items = splitList(value);
  return (name === 'content' ? items.map(contentLabel) : items).join(', ') || word('none');
}

/** What somebody else changed while this form was being edited. */
export function Conflict({ id, base, theirs, mine, onUseMine, onUseTheirs }: Props) {
  const before = valuesOf(base.config);
  const after = valuesOf(theirs.config);
  const edited = changedNames(before, mine);
  return (
    <Card isCompact className="conflict" role="alert">
      <CardTitle component="h2">
        <StateText state="warning" why={theirs.time && <Ago time={theirs.time} />}>
          {t(theirs.user ? 'changedBy' : 'changed', { id, user: theirs.user })}
        </StateText>
      </CardTitle>
      <CardBody className="stack">
        <table>
          <thead>
            <tr>
              <td />
              <th>{t('theirs')}</th>
              <th>{t('mine')}</th>
            </tr>
          </thead>
          <tbody>
            {changedNames(before, after).map((name) => (
              <tr key={name}>
                <th scope="row">{propertyLabel(name)}</th>
                <td>{tell(name, after[name])}</td>
                <td>
                  {edited.includes(name) ? (
                    tell(name, mine[name])
                  ) : (
                    <span className="dim">{t('notEdited')}</span>
                  )}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
        <p className="dim">{t('mergeHint')}</p>
        <div className="ways">
          <Button variant="secondary" onClick={onUseMine}>
            {t('useMine')}
          </Button>
          <Button variant="secondary" onClick={onUseTheirs}>
            {t('useTheirs')}
          </Button>
        </div>
      </CardBody>
    </Card>
  );
}
