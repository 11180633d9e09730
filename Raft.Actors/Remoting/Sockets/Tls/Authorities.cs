using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>
/// The authorities that count in the place of those that the machine trusts (<see cref="IPeerPolicy.AuthorityFiles"/>). Their
/// files are checked at intervals, and new contents count for the next connection.
/// </summary>
internal sealed class Authorities : IDisposable
{
    private readonly string _setting;
    private readonly ImmutableArray<string> _files;
    private readonly ILoggingAdapter _log;
    private readonly Lock _lock = new();
    private readonly ITimer _timer;
    private volatile X509Certificate2Collection _current;
    private string _text;
    private string? _unusable;

    /// <summary>Reads the files.</summary>
    /// <param name="setting">The setting that names them, for messages.</param>
    /// <param name="files">PEM files.</param>
    /// <param name="log">Hears of new contents, and of those that cannot be used.</param>
    /// <param name="time">Says when to check the files.</param>
    /// <exception cref="ConfigurationException">One cannot be used; the message says why.</exception>
    public Authorities(string setting, ImmutableArray<string> files, ILoggingAdapter log, TimeProvider time)
    {
        (_setting, _files, _log) = (setting, files, log);
        _text = Text(setting, files);
        _current = Parse(setting, files, _text);
        _timer = time.CreateTimer(
            static own => ((Authorities)own!).Refresh(), this, OwnCertificate.Interval, OwnCertificate.Interval);
    }

    /// <summary>How the certificates of the next connection are checked. Nothing is fetched from where a certificate
    /// says.</summary>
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

    /// <summary>Reads files once, to see whether they can be used.</summary>
    /// <exception cref="ConfigurationException">One cannot; the message says why.</exception>
    public static X509Certificate2Collection Read(string setting, ImmutableArray<string> files) =>
        Parse(setting, files, Text(setting, files));

    /// <summary>Looks at the files. An unusable file gets one warning, and the earlier authorities stay.</summary>
    public void Refresh()
    {
        if (!_lock.TryEnter())
        {
            return;
        }

        try
        {
            var text = Text(_setting, _files);
            if (text != _text)
            {
                _current = Parse(_setting, _files, text);
                _text = text;
                _log.Info("has read the new authorities in {0}; they count for the next connections", string.Join(", ", _files));
            }

            _unusable = null;
        }
        catch (ConfigurationException unusable)
        {
            if (_unusable != unusable.Message)
            {
                _unusable = unusable.Message;
                _log.Warning("keeps the authorities that it has, because the new ones cannot be used: {0}", unusable.Message);
            }
        }
        finally
        {
            _lock.Exit();
        }
    }

    /// <inheritdoc />
    public void Dispose() => _timer.Dispose();

    private static string Text(string setting, ImmutableArray<string> files) => string.Join('\n', files.Select(file =>
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"{setting} = '{file}': it cannot be read: {unreadable.Message}", unreadable);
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
                $"{setting} = '{string.Join(", ", files)}': it holds something that is no certificate: "
                + malformed.Message,
                malformed);
        }

        return found.Count > 0
            ? found
            : throw new ConfigurationException(
                $"{setting} = '{string.Join(", ", files)}': it holds no certificate in PEM");
    }
}
