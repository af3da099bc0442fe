package interop;

/**
 * Judges a proxy with Apache's gRPC client and its remoting client. INTEROP_GRPC and
 * INTEROP_REMOTING name the two ports of the proxy. `--count` has no meaning here.
 */
public final class GrpcClient {
  private GrpcClient() {}

  public static void main(String[] args) {
    Trials.runAndHalt(args, trials -> {
      ReceiveCases.addTo(trials); // Its first case takes longest.
      SendCases.addTo(trials);
      RemotingCases.addTo(trials);
    });
  }
}
