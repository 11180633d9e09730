namespace Raft.Actors.Remoting.Identity;

/// <summary>An entry of <c>raft.tls.servers</c>, which maps a certificate without a <c>raft://</c> URI to a server.</summary>
/// <param name="Server">The server.</param>
/// <param name="Name">
/// The certificate's DNS name, common name or URI, or its thumbprint as formatted by <see cref="OfThumbprint"/>.
/// </param>
internal sealed record ListedCertificate(HolderName Server, string Name)
{
    private const string Thumbprint = "sha256:";

    /// <summary>Formats a SHA-256 thumbprint in canonical form.</summary>
    public static string OfThumbprint(string hex) =>
        Thumbprint + hex.Replace(":", string.Empty, StringComparison.Ordinal).ToUpperInvariant();

    /// <summary>Normalizes a configured name, so that thumbprints can be compared.</summary>
    public static string Normal(string text) =>
        text.StartsWith(Thumbprint, StringComparison.OrdinalIgnoreCase) ? OfThumbprint(text[Thumbprint.Length..]) : text;
}
