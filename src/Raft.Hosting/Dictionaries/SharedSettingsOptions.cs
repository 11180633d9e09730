using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Options;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// Replaces .NET's <see cref="IOptions{TOptions}"/>, which keeps its first value for good. One read before the shared settings
/// have loaded would hide them from all later readers, so such a value is created once more after the load.
/// </summary>
/// <param name="factory">Creates and validates a value.</param>
/// <param name="bindings">The configuration sections of the options. Without any, the first value is kept.</param>
/// <param name="sharedSettings">The sources of shared settings.</param>
internal sealed class SharedSettingsOptions<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IOptionsFactory<TOptions> factory,
    IEnumerable<IOptionsChangeTokenSource<TOptions>> bindings,
    IEnumerable<ReplicatedConfigurationProvider> sharedSettings)
    : IOptions<TOptions>
    where TOptions : class
{
    private readonly ReplicatedConfigurationProvider[] _sources =
        bindings.Any(static binding => string.IsNullOrEmpty(binding.Name)) ? [.. sharedSettings] : [];

    private readonly Lock _lock = new();
    private volatile TOptions? _final;
    private TOptions? _current;
    private int _loadedSources;

    public TOptions Value => _final ?? Refresh();

    private TOptions Refresh()
    {
        lock (_lock)
        {
            // Count first, so that a load during the creation causes another one.
            var loadedSources = _sources.Count(static source => source.IsLoaded);
            if (_current is null || loadedSources != _loadedSources)
            {
                _current = factory.Create(Options.DefaultName);
                _loadedSources = loadedSources;
            }

            if (loadedSources == _sources.Length)
            {
                _final = _current;
            }

            return _current;
        }
    }
}
