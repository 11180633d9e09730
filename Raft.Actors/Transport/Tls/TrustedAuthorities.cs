using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;

namespace Raft.Actors.Transport.Tls;

/// <summary>
/// The CA certificates that are trusted instead of the machine's trust store (<see cref="IPeerPolicy.AuthorityFiles"/>). The
/// files are polled, and changes apply to new connections.
/// </summary>
internal sealed class TrustedAuthorities : IDisposable
{
    // A rotation needs two, and a CA for each site a few more. A bundle of public CAs has dozens.
    private const int MaxRoots = 10;

    private readonly string _setting;
    private readonly ImmutableArray<string> _files;
    private readonly ILoggingAdapter _log;
    private readonly Lock _lock = new();
    private readonly ITimer _timer;
    private volatile X509Certificate2Collection _current;
    private string _pem;
    private string? _lastError;

    /// <summary>Loads the files and starts polling them.</summary>
    /// <param name="setting">The name of the setting that lists the files, for error messages.</param>
    /// <param name="files">The PEM files.</param>
    /// <param name="log">Receives messages about reloads and invalid files.</param>
    /// <param name="time">Provides the polling timer.</param>
    /// <exception cref="ConfigurationException">A file cannot be loaded; the message gives the reason.</exception>
    public TrustedAuthorities(string setting, ImmutableArray<string> files, ILoggingAdapter log, TimeProvider time)
    {
        _setting = setting;
        _files = files;
        _log = log;
        _pem = ReadFiles(setting, files);
        _current = Parse(setting, files, _pem);
        _timer = time.CreateTimer(
            static state => ((TrustedAuthorities)state!).Refresh(), this,
            LocalCertificate.PollInterval, LocalCertificate.PollInterval);
    }

    /// <summary>
    /// The chain policy for validating a new connection. It never downloads anything from URLs in a certificate.
    /// </summary>
    public X509ChainPolicy Policy
    {
        get
        {
            var policy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            };
            policy.CustomTrustStore.AddRange(_current);
            return policy;
        }
    }

    /// <summary>Loads the CA certificate files once, to validate them.</summary>
    /// <exception cref="ConfigurationException">A file cannot be loaded; the message gives the reason.</exception>
    public static X509Certificate2Collection Read(string setting, ImmutableArray<string> files) =>
        Parse(setting, files, ReadFiles(setting, files));

    /// <summary>
    /// Reloads the CA certificate files if they have changed. An invalid file is logged once, and the previous certificates
    /// stay in use.
    /// </summary>
    public void Refresh()
    {
        if (!_lock.TryEnter())
        {
            return;
        }

        try
        {
            var text = ReadFiles(_setting, _files);
            if (text != _pem)
            {
                _current = Parse(_setting, _files, text);
                _pem = text;
                _log.Info("reloaded the CA certificates from {Files}; they apply to new connections", string.Join(", ", _files));
            }

            _lastError = null;
        }
        catch (ConfigurationException unusable)
        {
            if (_lastError != unusable.Message)
            {
                _lastError = unusable.Message;
                _log.Warning("failed to reload the CA certificates and kept the current ones: {Reason}", unusable.Message);
            }
        }
        finally
        {
            _lock.Exit();
        }
    }

    /// <inheritdoc />
    public void Dispose() => _timer.Dispose();

    private static string ReadFiles(string setting, ImmutableArray<string> files) => string.Join('\n', files.Select(file =>
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"{setting} = '{file}': the file cannot be read: {unreadable.Message}", unreadable);
        }
    }));

    private static X509Certificate2Collection Parse(string setting, ImmutableArray<string> files, string text)
    {
        var found = new X509Certificate2Collection();
        try
        {
            found.ImportFromPem(text);
        }
        catch (CryptographicException malformed)
        {
            throw new ConfigurationException(
                $"{setting} = '{string.Join(", ", files)}': the file contains an invalid certificate: "
                + malformed.Message,
                malformed);
        }

        var roots = found.Where(static one => one.Subject == one.Issuer).DistinctBy(static root => root.Thumbprint).Count();
        if (roots > MaxRoots)
        {
            throw new ConfigurationException(
                $"{setting} = '{string.Join(", ", files)}': the file has {roots} root CAs, like a bundle of public ones, and "
                + $"each could admit a peer; name only the group's own CA, and at most {MaxRoots}");
        }

        return found.Count > 0
            ? found
            : throw new ConfigurationException(
                $"{setting} = '{string.Join(", ", files)}': the file contains no PEM certificate");
    }
}
