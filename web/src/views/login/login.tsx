import { Logo } from '../../frame/logo';
import { chooseLanguage } from '../../frame/preferences';
import { language, LANGUAGE_NAMES, LANGUAGES } from '../../i18n';
import { Button, Card, CardBody } from '../../pf';
import { LoginForm } from './login-form';
import './login.css';
import { t } from './texts';

/** Tells nothing about the cluster or the version. */
export const Login = () => (
  <main className="login">
    <Card isLarge>
      <CardBody>
        <Logo />
        <h1>{t('logIn')}</h1>
        <LoginForm />
      </CardBody>
    </Card>
    <footer>
      {LANGUAGES.map((tag) => (
        <Button
          key={tag}
          variant="link"
          isInline
          lang={tag}
          aria-pressed={tag === language.get()}
          onClick={() => chooseLanguage(tag)}
        >
          {LANGUAGE_NAMES[tag]}
        </Button>
      ))}
    </footer>
  </main>
);
