import { catalogue } from '../../i18n';

export const t = catalogue({
  logIn: ['Log in', 'Anmelden', '登录', 'Увійти'],
  expired: ['Your login has expired', 'Ihre Anmeldung ist abgelaufen', '登录已过期', 'Сеанс завершився'],
  user: ['User', 'Benutzer', '用户', 'Користувач'],
  password: ['Password', 'Passwort', '密码', 'Пароль'],
  realm: ['Realm', 'Domäne', '领域', 'Область'],
  pam: [
    'Linux users of this node',
    'Linux-Benutzer dieses Knotens',
    '此节点的 Linux 用户',
    'Користувачі Linux цього вузла',
  ],
  pve: ['Users of the cluster', 'Benutzer des Clusters', '集群用户', 'Користувачі кластера'],
  wrong: [
    'User or password is wrong',
    'Benutzer oder Passwort ist falsch',
    '用户名或密码错误',
    'Неправильний користувач або пароль',
  ],
  code: ['Second factor', 'Zweiter Faktor', '第二因素', 'Другий фактор'],
  codeHelp: [
    'The code from your authenticator app, or a recovery key',
    'Der Code aus Ihrer Authenticator-App oder ein Wiederherstellungsschlüssel',
    '身份验证器应用中的验证码，或恢复密钥',
    'Код із застосунку автентифікації або ключ відновлення',
  ],
  wrongCode: [
    'The code is wrong or has expired',
    'Der Code ist falsch oder abgelaufen',
    '验证码错误或已过期',
    'Код неправильний або застарів',
  ],
});
