using System.Net.Sockets;
using System.Security.Authentication;

namespace Raft.Actors.Transport.Errors;

/// <summary>Classifies connection exceptions and describes them for log messages.</summary>
internal static class ConnectionErrors
{
    /// <summary>Returns whether an exception was caused by the network or the peer, rather than by a local bug.</summary>
    public static bool IsConnectionError(Exception failure) =>
        failure is SocketException or IOException or AuthenticationException
            or OperationCanceledException or ObjectDisposedException or InvalidDataException;

    /// <summary>Describes why a TLS handshake failed.</summary>
    /// <param name="failure">The exception.</param>
    /// <param name="refusal">The reason why the peer's certificate was rejected; null if it was not.</param>
    /// <param name="timeout">The handshake timeout.</param>
    public static string DescribeHandshakeFailure(Exception failure, string? refusal, TimeSpan timeout) => refusal
        ?? failure switch
        {
            OperationCanceledException => $"it did not respond to the TLS handshake within {timeout.TotalSeconds:0.#} s",
            AuthenticationException { InnerException: null } => $"the peer does not use TLS ({InnermostMessage(failure)})",
            AuthenticationException when IsAlert(failure) =>
                $"it rejected the handshake ({InnermostMessage(failure)}); it may not accept this server's certificate",
            AuthenticationException => $"the TLS handshake failed ({InnermostMessage(failure)})",
            _ when IsReset(failure) => "it reset the connection during the TLS handshake",
            _ when IsAlert(failure) =>
                $"it rejected the handshake ({InnermostMessage(failure)}); it may not accept this server's certificate",
            _ => $"it closed the connection during the TLS handshake ({InnermostMessage(failure)})",
        };

    /// <summary>
    /// Returns whether the peer sent a TLS alert, as it does when it rejects a certificate. With TLS 1.3, the alert arrives
    /// after the handshake.
    /// </summary>
    public static bool IsAlert(Exception failure) =>
        Chain(failure).Any(static inner => inner.Message.Contains(" alert", StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns whether the peer or its operating system reset the connection.</summary>
    public static bool IsReset(Exception failure) =>
        Chain(failure).Any(static inner =>
            inner is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown });

    /// <summary>Returns the message of the innermost exception, which is the most specific.</summary>
    public static string InnermostMessage(Exception failure) => Chain(failure).Last().Message.Trim().TrimEnd('.');

    private static IEnumerable<Exception> Chain(Exception failure)
    {
        for (var inner = failure; inner is not null; inner = inner.InnerException)
        {
            yield return inner;
        }
    }
}
