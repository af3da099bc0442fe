package shop;

/** The bugs that the variable SHOP_BUG can plant. */
enum Bug {
  NOT_IDEMPOTENT,
  SWALLOWED_ERROR,
  WRONG_CHECKER,
  EARLY_ACK;

  boolean isPlanted() {
    return name().replace('_', '-').equalsIgnoreCase(System.getenv("SHOP_BUG"));
  }
}
