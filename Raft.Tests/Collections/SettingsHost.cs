using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Raft.Collections.Client;
using Raft.Hosting;
using Raft.Hosting.Dictionaries;

namespace Raft.Tests.Collections;

/// <summary>The services of a process with shared settings, whose dictionary a test fills in place of a group.</summary>
internal sealed class SettingsHost : IDisposable
{
    private readonly ConfigurationManager _configuration = new();
    private readonly KeyValueCopy _copy = new();
    private readonly ServiceProvider _services;
    private long _version;

    public SettingsHost(Action<IServiceCollection, ConfigurationManager> configure)
    {
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(_configuration).AddRaft(raft => raft.AddSharedSettings(_configuration));
        configure(services, _configuration);
        _services = services.BuildServiceProvider();
    }

    public TOptions Read<TOptions>()
        where TOptions : class => _services.GetRequiredService<IOptionsFactory<TOptions>>().Create(Options.DefaultName);

    /// <summary>Writes settings such as <c>Shop:Discount=20</c>. The first call gives those that the start finds.</summary>
    public SettingsHost Write(params IEnumerable<string> settings)
    {
        _version++;
        foreach (var parts in settings.Select(static setting => setting.Split('=')))
        {
            _copy.Apply(new(_version, Encoding.UTF8.GetBytes($"settings/{parts[0]}"), Encoding.UTF8.GetBytes(parts[1])));
        }

        _services.GetRequiredService<ReplicatedConfigurationProvider>().Replace(_copy, NullLogger.Instance);
        return this;
    }

    public SettingsHost Restore(params IEnumerable<string> settings)
    {
        _copy.ReplaceWith(new KeyValueCopy { Index = _version + 1 });
        return Write(settings);
    }

    public void Dispose()
    {
        _services.Dispose();
        _configuration.Dispose();
    }
}
