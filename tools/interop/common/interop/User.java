package interop;

import java.util.List;

/** A caller in tools/interop/access, which makes the users. A stranger does not sign. */
record User(String role, String name, String secret) {
  /** Has Pub and Sub on the topics of a run, and Sub on its groups. */
  static final User APP = new User("app", "app", "secret-of-app");
  /** The guest has Sub on the groups, and no right on the topics. */
  static final List<User> REFUSED = List.of(
      new User("stranger", null, null),
      new User("wrong_secret", "app", "another-secret"),
      new User("no_right", "guest", "secret-of-guest"));

  boolean signs() {
    return name != null;
  }
}
