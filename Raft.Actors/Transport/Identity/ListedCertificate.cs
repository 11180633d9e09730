namespace Raft.Actors.Transport.Identity;

/// <summary>An entry of <c>raft.tls.servers</c>, which maps a certificate without a <c>raft://</c> URI to a server.</summary>
/// <param name="Server">The server.</param>
/// <param name="Name">
/// The certificate's DNS name, common name or URI, or its thumbprint as formatted by <see cref="FormatThumbprint"/>.
/// </param>
internal sealed record ListedCertificate(PrincipalName Server, string Name)
{
    private const string ThumbprintPrefix = "sha256:";

    /// <summary>Formats a SHA-256 thumbprint in canonical form.</summary>
    public static string FormatThumbprint(string hex) =>
        ThumbprintPrefix + hex.Replace(":", string.Empty, StringComparison.Ordinal).ToUpperInvariant();

    /// <summary>Normalizes a configured name, so that thumbprints can be compared.</summary>
    public static string Normalize(string text) =>
        text.StartsWith(ThumbprintPrefix, StringComparison.OrdinalIgnoreCase)
            ? FormatThumbprint(text[ThumbprintPrefix.Length..])
            : text;
}
